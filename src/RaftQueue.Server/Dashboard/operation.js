// Shows the progress of a bulk operation. The operation continues on the cluster if the dashboard is closed.
import { html, useEffect, useState } from './lib/preact.js';
import { useLive } from './api.js';
import { plural } from './format.js';
import { readJobs } from './job-lists.js';
import { Failure } from './parts.js';

const maxCounted = 1000;

/** The keys of an operation's `skippedBy`. */
const skipReasons = {
  unknown: 'reason not recorded',
  noLongerMatches: 'state changed',
  alreadyCancelling: 'already signaled to stop',
  moved: 'moved to another queue',
  external: 'external job',
  dependencyRejected: 'a dependency was completed with an error',
  dependencyLost: 'a dependency was removed',
  superseded: 'a later version has started or succeeded',
  uniqueConflict: 'unique key in use',
  cancelledLater: 'cancelled meanwhile',
  forbidden: 'no access to the queue',
  stopped: 'the move was stopped',
  sameQueue: 'already in that queue',
  noTarget: 'not a dead letter',
  hasDependencies: 'has dependencies or dependents',
  hasMessages: 'has or awaits messages',
  hasVersions: 'must run in order with another version',
  tooManyQueues: 'the queue cannot be created',
  quotaExceeded: 'quota exceeded',
};

/** Returns [reason, number of jobs] for an operation's skipped jobs. Cluster version 4 records no reasons. */
export const skippedOf = ({ skipped, skippedBy = { unknown: skipped } }) =>
  Object.entries(skippedBy)
    .filter(([, jobs]) => jobs > 0)
    .map(([reason, jobs]) => [skipReasons[reason] ?? reason, jobs]);

/** Returns a sentence for each reason, with a leading space. */
export const describeSkipped = (operation) =>
  skippedOf(operation)
    .map(([reason, jobs]) => ` ${plural(jobs, 'job')} skipped (${reason}).`)
    .join('');

const readRemaining = (path) => readJobs(path, 'cancelRequested', maxCounted);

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
  const { matched, changed } = end ?? data ?? { matched: 0, changed: 0 };
  if (error) return html`<${Failure} error=${error} />`;
  return html`
    <div class="notice ${end && missed === 0 ? 'good' : ''} operation" role="status">
      ${
        end
          ? html`<span>${matched === 0 ? 'No matching jobs were found.' : `${plural(changed, 'job')} ${done}.`}
            ${describeSkipped(end)}
            ${missed > 0 && warning}</span>
          <button type="button" onClick=${close}>Close</button>`
          : html`<span>${plural(changed, 'job')} ${done} so far…</span><progress aria-label="In progress"></progress>`
      }
    </div>
    <${Failure} error=${remaining.error} />`;
}
