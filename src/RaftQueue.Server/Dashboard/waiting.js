// Explains why a queue's ready jobs are not starting, as far as this can be inferred from the queue's statistics.
import { html } from './lib/preact.js';
import { duration, plural } from './format.js';
import { describeWorker, isSilent } from './history/lost-jobs.js';
import { useSample } from './samples.js';

const longWaitMs = 10_000;

/**
 * Returns the reason as a short label and as a sentence, or null if there is no problem. `queue` must come from the latest
 * sample, which includes the completion rates.
 */
export function whyWaiting({
  name,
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
  if (counts.leased === 0 && succeeded + failed === 0 && !(rate?.perMs > longWaitMs)) {
    const [last] = workers.toSorted((one, other) => Date.parse(other.lastLeasedAt) - Date.parse(one.lastLeasedAt));
    if (last && isSilent(last)) return { short: 'worker silent', text: describeWorker(last) };
    return {
      short: 'no worker',
      text: last
        ? `${describeWorker(last)} It may have stopped, or be busy or stuck in another queue. To add a worker:`
        : 'No worker appears to be processing this queue. Start one with:',
      command: `raftqueue work ${name} -- …`,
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
    ? html`<small title=${why.text}>${why.short}</small>`
    : html`<span>${why.text} ${why.command && html`<code>${why.command}</code>`}</span>`;
}
