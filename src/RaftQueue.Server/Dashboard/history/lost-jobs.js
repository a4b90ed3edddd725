// Explains attempts for which a worker reported no outcome.
import { html } from '../lib/preact.js';
import { list, plural, relative } from '../format.js';

const explanations = new Map([
  [
    'lease expired',
    'An expired lease usually means that the worker crashed or was killed, for example for lack of memory. ' +
      'It may also have lost its connection, or not have extended the lease in time.',
  ],
  ['timeout', "The attempt reached the job's timeout before its worker reported an outcome. It may be stuck or dead."],
]);

/** Explains an error that the cluster recorded itself. */
export const Explanation = ({ error }) => explanations.has(error) && html`<p class="quiet">${explanations.get(error)}</p>`;

/** Whether a row of /v1/stats/workers has taken no job since it lost one. */
export const isSilent = ({ lastLostAt, lastLeasedAt }) => lastLostAt > lastLeasedAt;

/** Describes a row of /v1/stats/workers. */
export function describeWorker(row) {
  const { worker, queue, lastLeasedAt, timeouts, expiredLeases } = row;
  const took = `${worker ? `The worker ${worker}` : 'A worker'} last took a job from ${queue} ${relative(lastLeasedAt)}`;
  if (!isSilent(row)) return `${took}.`;
  const lost = [
    timeouts && `${plural(timeouts, 'attempt')} timed out`,
    expiredLeases && `${plural(expiredLeases, 'lease')} expired`,
  ];
  const advice = timeouts
    ? 'The worker is probably stuck in its handlers, or has crashed. Check its log, and restart it.'
    : explanations.get('lease expired');
  return `${took}, and ${list(lost.filter(Boolean))} there. ${advice}`;
}
