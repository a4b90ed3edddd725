const SIGNALS = ["SIGTERM", "SIGINT"] as const;

/** Under `npm start`, one Ctrl-C can arrive twice: from the terminal, and again from npm. */
const DUPLICATE_WITHIN_MS = 500;

const callbacks = new Set<() => void>();
let receivedAt = -Infinity;
let listenersAtLastSignal = 0;

function listener(): void {
  // A framework such as NestJS handles a signal, removes its listeners, and sends the signal again to end the process. Node.js
  // does not report the sender of a signal, so only the missing listeners identify such a repetition.
  const listeners = SIGNALS.reduce((sum, signal) => sum + process.listenerCount(signal), 0);
  const isRepeated = listeners < listenersAtLastSignal;
  listenersAtLastSignal = listeners;
  if (isRepeated || performance.now() - receivedAt < DUPLICATE_WITHIN_MS) return;
  receivedAt = performance.now();
  for (const callback of callbacks) callback();
}

/**
 * Calls `callback` for each SIGTERM and SIGINT, and returns a function that unsubscribes. All workers share one listener, because
 * Node.js warns about an event that has more than ten.
 */
export function onTermination(callback: () => void): () => void {
  if (callbacks.size === 0) {
    receivedAt = -Infinity;
    listenersAtLastSignal = 0;
    for (const signal of SIGNALS) globalThis.process?.on(signal, listener);
  }
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) for (const signal of SIGNALS) globalThis.process?.off(signal, listener);
  };
}
