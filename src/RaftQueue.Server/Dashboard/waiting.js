// Why the ready jobs of a queue do not start, as far as the queue's numbers tell.
import { html } from './lib/preact.js';
import { duration, plural } from './format.js';
import { useSample } from './samples.js';

const patienceMs = 10_000;

/** In a word or two, and as a sentence; null while nothing is wrong. `queue` is one of the last sample, which also knows how fast jobs finish. */
export function whyWaiting({ name, paused, counts, settings: { concurrency, rate }, oldestReadyAgeMs, heldBy, succeeded, failed }) {
  if (counts.ready === 0) return null;
  if (paused) return { short: 'queue paused', text: 'The queue is paused.' };
  if (concurrency && counts.leased >= concurrency) return { short: 'limit reached', text: `The queue's limit of ${plural(concurrency, 'job')} at once is reached.` };
  if (heldBy?.length) return { short: `limit ${heldBy[0].limit}`, text: heldBy.map(({ limit, jobs }) => `The limit ${limit} holds back ${plural(jobs, 'job')}.`).join(' ') };
  if (oldestReadyAgeMs < patienceMs) return null;
  if (counts.leased === 0 && succeeded + failed === 0 && !(rate?.perMs > patienceMs)) {
    return { short: 'no worker', text: 'No worker seems to take jobs of this queue. Start one:', command: `raftqueue work ${name} -- …` };
  }
  if (rate) return { short: 'rate limit', text: `At most ${plural(rate.permits, 'job')} of this queue can start in ${duration(rate.perMs)}.` };
  return counts.leased > 0 ? { short: 'workers busy', text: 'The workers of this queue are busy with other jobs.' } : null;
}

export function useWhyWaiting(queue) {
  const found = useSample()?.queues.find((one) => one.name === queue);
  return found ? whyWaiting(found) : null;
}

/** The reason, to stand beside the state of a ready job. `limit` is the named limit that holds it back. */
export function WhyWaiting({ queue, limit, isShort }) {
  const ofQueue = useWhyWaiting(queue);
  const why = limit ? { short: `limit ${limit}`, text: `The limit ${limit} holds it back.` } : ofQueue;
  if (!why) return null;
  return isShort ? html`<small title=${why.text}>${why.short}</small>` : html`<span>${why.text} ${why.command && html`<code>${why.command}</code>`}</span>`;
}
