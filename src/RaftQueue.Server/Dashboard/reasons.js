// Groups the dead jobs that match a filter by the most informative line of their error, so that a whole group can be retried.
import { html, useEffect, useRef, useState } from './lib/preact.js';
import { ApiError, get, useLive } from './api.js';
import { to } from './address.js';
import { CountButton, bulkActions } from './bulk.js';
import { count, plural } from './format.js';
import { describeSkipped } from './operation.js';
import { SlowNotice, breakable, deadReasons } from './parts.js';
import { countMatching, reasonsPath, retryMatching } from './search/retry-matching.js';

/** Fetches the number of dead jobs for each failure reason. */
async function read(path) {
  const { reasons, others } = await get(path);
  return { counts: new Map(reasons.map(({ error, reason, count: jobs }) => [error ?? deadReasons[reason], jobs])), others };
}

/** A job without an error has only the reason for which it died, and lists cannot filter by that. */
const isError = (reason) => !Object.values(deadReasons).includes(reason);

/**
 * `deadJobs` is the number of dead jobs in the filter's queues, and `changes` the number of changes that the view has made. The
 * reasons are counted again when these show that jobs have gone.
 */
export function Reasons({ filter, mayRetry, deadJobs, changes, retried }) {
  const live = useLive(reasonsPath(filter), 30_000, read, { stopsIfSlow: true });
  const { data, error, isStopped, refresh } = live;
  const before = useRef({ deadJobs, changes });
  useEffect(() => {
    if (changes !== before.current.changes || (deadJobs < before.current.deadJobs && !isStopped)) refresh();
    before.current = { deadJobs, changes };
  }, [deadJobs, changes]);
  const order = useRef(new Set()); // reasons keep their places, so that the layout does not shift
  const [results, setResults] = useState(new Map()); // a reason stays listed after its retry, to show the result
  // Errors are not shown here because the job list below already shows them.
  if (!data) return !error && html`<p class="card quiet late" role="status">Loading failure reasons…</p>`;
  for (const reason of data.counts.keys()) order.current.add(reason);
  const listed = [...order.current].filter((reason) => data.counts.has(reason) || results.has(reason));
  if (listed.length === 0 && results.size === 0) return null;
  const text = filter.error?.[0];
  const all = data.counts.values().reduce((sum, jobs) => sum + jobs, data.others ?? 0);
  const group = (reason, name, jobs) => html`
    <${Group} key=${reason ?? ''} reason=${reason} name=${name} jobs=${jobs} filter=${filter} mayRetry=${mayRetry}
      result=${results.get(reason)} setResult=${(result) => setResults((earlier) => new Map(earlier).set(reason, result))}
      finished=${retried} />`;
  return html`
    <section class="card reasons" aria-label="Failure reasons">
      <h2 title="Errors that differ only in IDs and numbers, other than status codes, are grouped.">Failure reasons</h2>
      <${SlowNotice} live=${live} subject="This summary" />
      <ul>
        ${text && (data.counts.size > 1 || results.has(null)) && group(null, `All matching "${text}"`, all)}
        ${listed.map((reason) => group(reason, reason, data.counts.get(reason) ?? 0))}
      </ul>
      ${data.others && html`<p class="quiet">${plural(data.others, 'job')} failed for other reasons.</p>`}
    </section>`;
}

/** One failure reason. If `reason` is null, the group covers all jobs of the filter. */
function Group({ reason, name, jobs, filter, mayRetry, result, setResult, finished }) {
  const [isRunning, setRunning] = useState(false);
  const retryAll = async ({ requests }) => {
    setRunning(true);
    try {
      const total = await retryMatching(requests, ({ needsPage, changed }) =>
        setResult(needsPage ? `${count(changed)} so far. Keep this page open…` : 'Retrying in the background…'),
      );
      setResult(`${count(total.changed)} retried.${describeSkipped(total)}`);
    } catch (problem) {
      if (!(problem instanceof ApiError)) throw problem;
      setResult(html`<span class="alarm">The retry did not finish. ${problem.message}</span>`);
    }
    setRunning(false);
    await finished();
  };
  const start = async (counted) => {
    retryAll(counted); // the dialog closes at once, and the row shows the progress
  };
  const link = reason && isError(reason) && to('jobs', '', { ...filter, error: reason });
  return html`
    <li>
      ${
        link
          ? html`<a class="clip" href=${link} title=${name}>${breakable(name)}</a>`
          : html`<strong class="clip">${breakable(name)}</strong>`
      }
      <span role="status">${result}</span>
      <span>${plural(jobs, 'job')}</span>
      <${CountButton} name="Retry matching" label="Retry matching: ${name}" isOffered=${mayRetry}
        disabled=${jobs === 0 || isRunning} count=${(report) => countMatching(filter, reason, report)} start=${start}
        title=${(total) => `Retry ${plural(total, 'job')}?`} text="${name}. ${bulkActions.retry.text}" yes="Retry jobs" />
    </li>`;
}
