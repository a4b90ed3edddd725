// Samples the job counts and completion rates of all queues. Sampling runs in every view while the dashboard is open.
import { useEffect, useReducer } from './lib/preact.js';
import { getAll } from './api.js';

const everyMs = 2000;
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

/** Sets `succeeded` and `failed` on each queue to the rates per second since the previous sample. */
function addRates(queues, before, seconds) {
  const earlier = new Map(before.map((queue) => [queue.name, queue]));
  for (const queue of queues) {
    const from = earlier.get(queue.name) ?? queue;
    queue.succeeded = Math.max(0, queue.succeededTotal - from.succeededTotal) / seconds;
    queue.failed = Math.max(0, queue.failedTotal - from.failedTotal) / seconds;
  }
}

async function sample() {
  const before = now;
  now = sum(await getAll('queues'));
  if (before) addRates(now.queues, before.queues, (now.at - before.at) / 1000);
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
    await new Promise((resolve) => { setTimeout(resolve, everyMs); });
  }
}

/** A hook that returns the latest sample and re-renders the component after each new sample. */
export function useSample() {
  const [, redraw] = useReducer((n) => n + 1, 0);
  useEffect(() => onSample(redraw), []);
  return now;
}
