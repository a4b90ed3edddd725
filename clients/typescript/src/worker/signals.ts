const SIGNALS = ["SIGTERM", "SIGINT"] as const;

/** Under `npm start`, one Ctrl-C can arrive twice: from the terminal, and again from npm. */
const DUPLICATE_WITHIN_MS = 500;

const callbacks = new Set<() => void>();
let receivedAt = -Infinity;

function listener(): void {
  if (performance.now() - receivedAt < DUPLICATE_WITHIN_MS) return;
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
    for (const signal of SIGNALS) globalThis.process?.on(signal, listener);
  }
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) for (const signal of SIGNALS) globalThis.process?.off(signal, listener);
  };
}
