// Explains why a queue's ready jobs are not starting, as far as this can be inferred from the queue's statistics.
import { html } from './lib/preact.js';
import { to } from './address.js';
import { duration, plural } from './format.js';
import { describeWorker, isSilent } from './history/lost-jobs.js';
import { useSample } from './samples.js';
import { session } from './session.js';

const longWaitMs = 10_000;
const maxNamedQueues = 5;

/** The advice for a queue without a worker. Inside an application, workers are usually part of its code. */
export const StartWorker = ({ queue }) =>
  session.user
    ? `Check that the application runs a worker for ${queue ? 'this queue' : 'each queue'}.`
    : html`Start a worker with <code>raftqueue work ${queue ?? 'QUEUE'} -- COMMAND</code>.`;

/**
 * Returns the reason as a short label and as a sentence, or null if there is no problem. `queue` must come from the latest
 * sample, which includes the completion rates.
 */
export function whyWaiting({
  paused,
  counts,
  settings: { concurrency, rate },
  oldestReadyAgeMs,
  heldBy,
  succeeded,
  failed,
  workers = [],
}) {
  if (counts.ready === 0) return null;
  if (paused) return { short: 'queue paused', text: 'The queue is paused.' };
  if (concurrency && counts.leased >= concurrency) {
    return { short: 'limit reached', text: `The queue has reached its concurrency limit of ${plural(concurrency, 'job')}.` };
  }
  if (heldBy?.length)
    return {
      short: `limit ${heldBy[0].limit}`,
      text: heldBy.map(({ limit, jobs }) => `The limit ${limit} is holding back ${plural(jobs, 'job')}.`).join(' '),
    };
  if (oldestReadyAgeMs < longWaitMs) return null;
  const [last] = workers.toSorted((one, other) => Date.parse(other.lastLeasedAt) - Date.parse(one.lastLeasedAt));
  // A queue with a low rate is idle between two permits, although it has a worker.
  const awaitsPermit = rate && (rate.perMs > longWaitMs || (last && Date.now() - Date.parse(last.lastLeasedAt) < 2 * longWaitMs));
  if (counts.leased === 0 && succeeded + failed === 0 && !awaitsPermit) {
    if (last && isSilent(last)) return { short: 'worker silent', text: describeWorker(last), isUnattended: true };
    return {
      short: 'no worker',
      text: last
        ? `${describeWorker(last)} It may have stopped, or be busy or stuck in another queue.`
        : 'No worker appears to be processing this queue.',
      isUnattended: true,
      needsWorker: true,
    };
  }
  if (rate)
    return {
      short: 'rate limit',
      text: `The queue is rate limited to ${plural(rate.permits, 'job')} per ${duration(rate.perMs)}.`,
    };
  return counts.leased > 0 ? { short: 'workers busy', text: 'All workers for this queue are busy.' } : null;
}

export function useWhyWaiting(queue) {
  const found = useSample()?.queues.find((one) => one.name === queue);
  return found ? whyWaiting(found) : null;
}

/** Shows why a ready job is waiting, next to its state. `limit` is the named limit that is holding the job back, if any. */
export function WhyWaiting({ queue, limit, isShort }) {
  const ofQueue = useWhyWaiting(queue);
  const why = limit ? { short: `limit ${limit}`, text: `Waiting for a permit from the limit ${limit}.` } : ofQueue;
  if (!why) return null;
  return isShort
    ? html`<small class=${why.isUnattended ? 'badge bad' : null} title=${why.text}>${why.short}</small>`
    : html`<span>${why.text} ${why.needsWorker && html`<${StartWorker} queue=${queue} />`}</span>`;
}

/** A notice that names the queues whose ready jobs no worker takes. */
export function UnattendedQueues({ queues }) {
  const names = queues.filter((queue) => whyWaiting(queue)?.isUnattended).map(({ name }) => name);
  if (names.length === 0) return null;
  const links = names
    .slice(0, maxNamedQueues)
    .map((name, index) => html`${index > 0 && ', '}<a href=${to('queues', name)}>${name}</a>`);
  const others = names.length > maxNamedQueues && ` and ${plural(names.length - maxNamedQueues, 'other queue')}`;
  return html`<p class="notice bad"><strong>No worker</strong> is taking the ready jobs of ${links}${others}.</p>`;
}
