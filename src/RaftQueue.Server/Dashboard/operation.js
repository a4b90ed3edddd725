// Shows the progress of a bulk operation. The operation continues on the cluster if the dashboard is closed.
import { html, useEffect, useState } from './lib/preact.js';
import { useLive } from './api.js';
import { count, plural } from './format.js';
import { readJobs } from './job-lists.js';
import { Failure } from './parts.js';

const maxCounted = 1000;
const skipReasons = 'unique key in use, a later version succeeded, completed with an error, being cancelled, or state changed';

const readRemaining = (path) => readJobs(path, 'cancelRequested', maxCounted);

/** The confirmation of "Retry now". `jobs` is a phrase such as "12 jobs in mail". */
export const retryNowQuestion = (jobs) => ({
  title: `Retry ${jobs} now?`,
  text: 'The jobs will skip the rest of their backoff. They keep their attempt counts, so fix the cause of the failures first.',
  yes: 'Retry jobs',
});

/**
 * `id` is the operation ID that the cluster returned, and `done` is the verb for messages such as "12 jobs deleted". `finished`
 * is called when the operation completes. For a cancel, `remainingPath` lists the unfinished jobs that match its filter, because
 * it misses those that arrive later, such as follow-up jobs in transit between shards.
 */
export function Operation({ id, done, remainingPath = null, close, finished }) {
  const [end, setEnd] = useState(null);
  const { data, error } = useLive(end ? null : `operations/${id}`, 500);
  const remaining = useLive(end && remainingPath, 3000, readRemaining);
  const missed = remaining.data?.jobs.filter((job) => !job.cancelRequested).length ?? 0;
  const warning =
    ` The filter still matches ${remaining.data?.next ? 'at least ' : ''}${plural(missed, 'unfinished job')}. ` +
    'A cancel misses jobs that arrive later; repeat it to include them.';
  useEffect(() => {
    if (data?.state !== 'done') return;
    setEnd(data);
    finished();
  }, [data]);
  const { matched, changed, skipped } = end ?? data ?? { matched: 0, changed: 0, skipped: 0 };
  if (error) return html`<${Failure} error=${error} />`;
  return html`
    <div class="notice ${end && missed === 0 ? 'good' : ''} operation" role="status">
      ${
        end
          ? html`<span>${matched === 0 ? 'No matching jobs were found.' : `${plural(changed, 'job')} ${done}.`}
            ${skipped > 0 && ` ${count(skipped)} skipped: ${skipReasons}.`}
            ${missed > 0 && warning}</span>
          <button type="button" onClick=${close}>Close</button>`
          : html`<span>${plural(changed, 'job')} ${done} so far…</span><progress aria-label="In progress"></progress>`
      }
    </div>
    <${Failure} error=${remaining.error} />`;
}
