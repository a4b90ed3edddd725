// Samples the job counts and completion rates of all queues. Sampling runs in every view while the dashboard is open.
import { useEffect, useReducer } from './lib/preact.js';
import { getAll } from './api.js';

const everyMs = 2000;
const maxHistoryMs = 15 * 60_000;
const maxUnopenedHistories = 200;
const listeners = new Set();
const histories = new Map();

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

/**
 * Returns a queue's recent samples, oldest first. To bound the memory in a cluster with many queues, only the first queues are
 * recorded from the start, and the others from the first call.
 */
export function historyOf(name) {
  if (!histories.has(name)) histories.set(name, []);
  return histories.get(name);
}

function record({ at, queues }) {
  for (const { name, enqueued, succeeded, failed, oldestReadyAgeMs } of queues) {
    if (!histories.has(name) && histories.size >= maxUnopenedHistories) continue;
    const history = historyOf(name);
    history.push({ at, enqueued, succeeded, failed, oldestReadyAgeMs });
    while (history[0].at < at - maxHistoryMs) history.shift();
  }
}

async function sample() {
  const before = now;
  now = sum(await getAll('queues'));
  if (!before) return;
  addRates(now.queues, before.queues, (now.at - before.at) / 1000);
  record(now);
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
      setTimeout(resolve, everyMs);
    });
  }
}

/** A hook that returns the latest sample and re-renders the component after each new sample. */
export function useSample() {
  const [, redraw] = useReducer((n) => n + 1, 0);
  useEffect(() => onSample(redraw), []);
  return now;
}
