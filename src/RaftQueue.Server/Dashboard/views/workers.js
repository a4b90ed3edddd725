// Shows which jobs each worker is running and which workers are idle. A worker is identified by the name in its lease requests.
import { html } from '../lib/preact.js';
import { to } from '../address.js';
import { get, useLive } from '../api.js';
import { attemptOfLimit, count, plural } from '../format.js';
import { describeWorker, isSilent } from '../history/lost-jobs.js';
import { readJobs } from '../job-lists.js';
import { Empty, Failure, Heading, JobName, Time } from '../parts.js';
import { now } from '../samples.js';
import { isRestricted } from '../session.js';
import { StartWorker } from '../waiting.js';

const maxJobs = 1000;
const maxMissing = 5;
const shownFields =
  'type,tags,queue,state,attempt,maxAttempts,failures,startedAt,cancelRequested,lease,payloadPreview,contentType';
const betweenRequestsMs = 10_000;
const evictAfterMs = 600_000;
const noName = 'Unnamed worker';

/**
 * The workers seen since the dashboard was opened, by name. `at` is when the worker was last seen, `waits` is whether it is
 * waiting for a job, and `queues` lists the queues that it last waited on.
 */
const seen = new Map();

async function read(path) {
  const [{ jobs, next }, { workers: waiting }, { workers: recent }] = await Promise.all([
    readJobs(path, shownFields, maxJobs),
    get('leases/waiting'),
    get('stats/workers'),
  ]);
  const at = Date.now();
  const busy = Map.groupBy(jobs, (job) => job.lease?.worker || noName);
  for (const name of busy.keys()) seen.set(name, { ...seen.get(name), at, waits: false });
  for (const { worker = noName, queues } of waiting) seen.set(worker, { at, waits: true, queues });
  for (const [name, last] of seen) if (at - last.at > evictAfterMs) seen.delete(name);
  return { jobs, busy, hasMore: next !== undefined, missing: missingOf(recent) };
}

/** Returns the inactive workers that explain a problem, each with the queue that it used last. */
function missingOf(recent) {
  recent.sort((one, other) => Date.parse(other.lastLeasedAt) - Date.parse(one.lastLeasedAt));
  const inactive = [...Map.groupBy(recent, (row) => row.worker ?? noName)]
    .filter(([name]) => !seen.has(name) || !isActive(seen.get(name)))
    .map(([, rows]) => rows[0]);
  const isNoneActive = ![...seen.values()].some(isActive);
  // A worker is usually replaced under another name, so it is not reported for long once its queue is served again.
  const isReplaced = (row) => recent.some((other) => other.queue === row.queue && other.lastLeasedAt > row.lastLostAt);
  const isReported = (row) => isSilent(row) && (!isReplaced(row) || Date.now() - Date.parse(row.lastLostAt) < evictAfterMs);
  return inactive.filter((row, index) => isReported(row) || (isNoneActive && index === 0)).slice(0, maxMissing);
}

/** A worker is briefly invisible between two jobs or two lease requests, so it counts as active for a grace period. */
const isActive = ({ at }) => Date.now() - at < betweenRequestsMs;

export function Workers() {
  const { data, error } = useLive('jobs?state=leased&order=state', 2000, read);
  if (!data) {
    return html`<${Heading} title="Workers" />${error ? html`<${Failure} error=${error} />` : html`<${Empty}>Loading…<//>`}`;
  }
  const names = [...seen.keys()].sort((one, other) => one.localeCompare(other, undefined, { numeric: true }));
  return html`
    <${Heading} title="Workers">${
      names.length > 0 &&
      html`
      <span class="quiet">${plural(
        [...seen.values()].filter(isActive).length,
        'worker',
      )}, ${plural(data.jobs.length, 'job')}</span>`
    }<//>
    <${Failure} error=${error} />
    ${data.missing.map((row) => html`<p class=${isSilent(row) ? 'notice' : 'quiet'}>${describeWorker(row)}</p>`)}
    ${data.hasMore && html`<p class="notice">Showing only the first ${count(data.jobs.length)} running jobs.</p>`}
    ${
      names.length === 0
        ? data.missing.some(isSilent)
          ? html`<${Empty}>No worker is asking for work.<//>`
          : html`<${NoWorker} />`
        : html`
      <div class="scroll" tabindex="0" role="region" aria-label="Jobs by worker">
        <table class="cards workers">
          <thead><tr><th>Job</th><th>Queue</th><th class="number">Attempt</th><th>Started</th><th>Lease expires</th></tr></thead>
          ${names.map((name) => html`<${Worker} key=${name} name=${name} jobs=${data.busy.get(name) ?? []} />`)}
        </table>
      </div>`
    }`;
}

const NoWorker = () => html`
  <${Empty}>No worker is asking for work${isRestricted() && ' from your queues'}${
    now?.counts.ready > 0 &&
    html`, with <a href=${to('jobs', '', { state: 'ready' })}>${plural(now.counts.ready, 'job')}</a> ready to run`
  }. <${StartWorker} /><//>`;

function Worker({ name, jobs }) {
  const last = seen.get(name);
  return html`
    <tbody>
      <tr class="worker"><th colspan="5" scope="rowgroup">${name} <span class="quiet">
        ${jobs.length > 0 && `${plural(jobs.length, 'job')}${last.waits ? ', waiting for more' : ''}`}
        ${!isActive(last) && html`last seen <${Time} at=${new Date(last.at).toISOString()} />`}
      </span></th></tr>
      ${
        jobs.length === 0 &&
        isActive(last) &&
        html`
        <tr class="quiet">
          <td data-label="Job">${last.queues ? 'Waiting for a job' : 'Idle'}</td>
          <td data-label="Queue" colspan="4">${last.queues?.join(', ') ?? '–'}</td>
        </tr>`
      }
      ${jobs
        .sort((one, other) => new Date(one.startedAt).getTime() - new Date(other.startedAt).getTime())
        .map(
          (job) => html`
        <tr key=${job.id}>
          <td data-label="Job"><span><${JobName} job=${job} />${
            job.cancelRequested && html` <span class="state paused">cancel requested</span>`
          }</span></td>
          <td data-label="Queue"><a href=${to('queues', job.queue)}>${job.queue}</a></td>
          <td data-label="Attempt" class="number">${attemptOfLimit(job)}</td>
          <td data-label="Started"><${Time} at=${job.startedAt} /></td>
          <td data-label="Lease expires"><${Time} at=${job.lease.expiresAt} /></td>
        </tr>`,
        )}
    </tbody>`;
}
