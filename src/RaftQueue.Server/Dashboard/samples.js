// Samples the job counts and completion rates of all queues. Sampling runs in every view while the dashboard is open.
import { useEffect, useReducer } from './lib/preact.js';
import { get, getQueues } from './api.js';

const everyMs = 2000;
const maxQueuesPerSecond = 2000; // bounds the node's work for one tab, by sampling many queues less often
const listeners = new Set();

/** The totals across all queues in the latest sample, or null before the first sample. */
export let now = null;
/** The error of the latest sample, or null if the sample succeeded. */
export let failure = null;

export function onSample(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function sum(queues) {
  const total = { at: Date.now(), queues, counts: {}, retrying: 0, oldestReadyAgeMs: 0 };
  for (const queue of queues) {
    for (const [state, count] of Object.entries(queue.counts)) total.counts[state] = (total.counts[state] ?? 0) + count;
    total.retrying += queue.retrying;
    total.oldestReadyAgeMs = Math.max(total.oldestReadyAgeMs, queue.oldestReadyAgeMs);
  }
  return total;
}

/** Sets `enqueued`, `succeeded` and `failed` on each queue to the rates per second since the previous sample. */
function addRates(queues, before, seconds) {
  const earlier = new Map(before.map((queue) => [queue.name, queue]));
  for (const queue of queues) {
    const from = earlier.get(queue.name) ?? queue;
    queue.enqueued = Math.max(0, queue.enqueuedTotal - from.enqueuedTotal) / seconds;
    queue.succeeded = Math.max(0, queue.succeededTotal - from.succeededTotal) / seconds;
    queue.failed = Math.max(0, queue.failedTotal - from.failedTotal) / seconds;
  }
}

/** Sets `workers` on the queues whose ready jobs are not being processed, so that waiting.js can explain why. */
async function addWorkers(queues) {
  const unattended = queues.filter(({ counts, paused }) => counts.ready > 0 && counts.leased === 0 && !paused);
  if (unattended.length === 0) return;
  const workers = Map.groupBy((await get('stats/workers')).workers, (row) => row.queue);
  for (const queue of unattended) queue.workers = workers.get(queue.name);
}

async function sample() {
  const next = sum(await getQueues());
  if (now) addRates(next.queues, now.queues, (next.at - now.at) / 1000);
  await addWorkers(next.queues);
  now = next;
}

/** Samples in an endless loop, skipping the request while the tab is hidden. */
export async function keepSampling() {
  for (;;) {
    try {
      if (!document.hidden) await sample();
      failure = null;
    } catch (error) {
      if (error.status === undefined) throw error; // not an API error
      failure = error.status === 0 ? null : error; // the banner above every view already reports connection errors
    }
    for (const listener of listeners) listener();
    await new Promise((resolve) => {
      setTimeout(resolve, Math.max(everyMs, (1000 * (now?.queues.length ?? 0)) / maxQueuesPerSecond));
    });
  }
}

/** A hook that returns the latest sample and re-renders the component after each new sample. */
export function useSample() {
  const [, redraw] = useReducer((n) => n + 1, 0);
  useEffect(() => onSample(redraw), []);
  return now;
}
