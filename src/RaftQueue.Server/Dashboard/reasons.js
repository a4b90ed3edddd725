// Groups the dead jobs that match a filter by the most informative line of their error, so that a whole group can be retried.
import { html, useRef, useState } from './lib/preact.js';
import { get, useLive } from './api.js';
import { to } from './address.js';
import { count, headline, plural, withoutIds } from './format.js';
import { readJobs, retry } from './job-lists.js';
import { Action, deadReasons } from './parts.js';
import { may } from './session.js';

/** Fetches the number of dead jobs for each failure reason. */
async function read(path) {
  const { reasons, others } = await get(path);
  return { counts: new Map(reasons.map(({ error, reason, count: jobs }) => [error ?? deadReasons[reason], jobs])), others };
}

const reasonOf = (job) => (job.error ? withoutIds(headline(job.error)) : deadReasons[job.reason]);

/** `path` is the API request that lists the jobs, and `filter` is the same filter as parsed from the URL. */
export function Reasons({ path, filter, retried }) {
  const { queue, state: _, order: __, ...criteria } = filter;
  const query = to('', '', criteria).split('?')[1];
  const { data, error, refresh } = useLive(
    `${queue ? `queues/${queue}/` : ''}dead/reasons${query ? `?${query}` : ''}`,
    30_000,
    read,
  );
  const known = useRef(new Set()); // a reason stays listed after its jobs are gone, so that the layout does not shift
  // Errors are not shown here because the job list below already shows them.
  if (!data) return !error && html`<p class="card quiet late" role="status">Loading failure reasons…</p>`;
  for (const reason of data.counts.keys()) known.current.add(reason);
  if (known.current.size === 0) return null;
  const finished = () => Promise.all([refresh(), retried()]);
  const text = filter.error?.[0];
  const all = data.counts.values().reduce((sum, jobs) => sum + jobs, data.others ?? 0);
  return html`
    <section class="card reasons" aria-label="Failure reasons">
      <h2 title="Errors that differ only in IDs and numbers, other than status codes, are grouped.">Failure reasons</h2>
      <ul>
        ${
          text &&
          data.counts.size > 1 &&
          html`<${Group} key="" reason=${`All matching "${text}"`} jobs=${all} path=${path} finished=${finished} />`
        }
        ${[...known.current].map(
          (reason) => html`
          <${Group} key=${reason} reason=${reason} jobs=${data.counts.get(reason) ?? 0} path=${path}
            link=${to('jobs', '', { ...filter, error: reason })} finished=${finished} />`,
        )}
      </ul>
      ${data.others && html`<p class="quiet">${plural(data.others, 'job')} failed for other reasons.</p>`}
    </section>`;
}

/** One failure reason. Without a `link`, the group covers all jobs that `path` lists, regardless of their reason. */
function Group({ reason, jobs, path, link, finished }) {
  const [progress, setProgress] = useState(null);
  const retryAll = async () => {
    let done = 0;
    let left = 0;
    try {
      const dead = (await readJobs(path, 'reason,error')).jobs.filter((job) => !link || reasonOf(job) === reason);
      for (const { id } of dead) {
        setProgress(`${count(done + left)} of ${count(dead.length)}…`);
        try {
          if (await retry(id)) done++;
          else left++;
        } catch (error) {
          if (error.status !== 404 && error.status !== 409) throw error;
          left++; // the job was deleted, or another job holds its unique key
        }
      }
    } finally {
      setProgress(`${count(done)} retried${left > 0 ? `, ${count(left)} skipped` : ''}`);
      await finished();
    }
  };
  const question = {
    title: `Retry ${plural(jobs, 'job')}?`,
    text: `${reason}. The jobs will run again with their attempt counts reset. Keep this page open until the retry finishes.`,
    yes: 'Retry jobs',
  };
  return html`
    <li>
      ${link ? html`<a class="clip" href=${link} title=${reason}>${reason}</a>` : html`<strong class="clip">${reason}</strong>`}
      <span role="status">${progress}</span>
      <span>${plural(jobs, 'job')}</span>
      ${
        may('operate') &&
        html`<${Action} press=${retryAll} question=${question} disabled=${jobs === 0}
        label="Retry matching: ${reason}">Retry matching<//>`
      }
    </li>`;
}
