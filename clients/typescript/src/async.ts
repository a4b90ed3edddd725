import { nodeProcess } from "./settings.js";

/** The longest delay that `setTimeout` supports. It treats a longer one as 1 ms. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** Unlike the global function, this one keeps working under a test's fake timers. */
const realSetImmediate = nodeProcess()?.getBuiltinModule?.("node:timers").setImmediate;

const abortCallbacks = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `callback` when the signal is aborted, or at once if it already is, and returns a function that unsubscribes. All
 * callbacks of a signal share one listener, because Node.js warns about a signal that has more than ten.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal?.aborted) callback();
  if (!signal || signal.aborted) return () => {};
  const callbacks = abortCallbacks.get(signal) ?? new Set();
  if (!abortCallbacks.has(signal)) {
    abortCallbacks.set(signal, callbacks);
    signal.addEventListener("abort", () => callbacks.forEach((each) => each()), { once: true });
  }
  callbacks.add(callback);
  return () => callbacks.delete(callback);
}

/** Like `setTimeout`, but a delay of more than 24 days, including `Infinity`, never ends. Returns a function that cancels. */
export function after(delayMs: number, callback: () => void): () => void {
  const timer = delayMs > MAX_TIMER_MS ? undefined : setTimeout(callback, Math.max(0, delayMs));
  return () => clearTimeout(timer);
}

/** Resolves after the delay, or as soon as the signal is aborted. */
export async function sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
  const { promise, resolve } = deferred();
  const cancel = after(delayMs, resolve);
  const unsubscribe = onAbort(signal, resolve);
  await promise;
  cancel();
  unsubscribe();
}

export function timeoutError(): Error {
  return new DOMException("The request timed out.", "TimeoutError");
}

/** Runs `action` with a signal that is aborted after the timeout or with `parent`, and leaves no timer or callback behind. */
export async function withTimeout<T>(
  timeoutMs: number,
  parent: AbortSignal | undefined,
  action: (signal: AbortSignal, expire: () => void) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const expire = () => controller.abort(timeoutError());
  const cancel = after(timeoutMs, expire);
  const unsubscribe = onAbort(parent, () => controller.abort(parent?.reason));
  try {
    return await action(controller.signal, expire);
  } finally {
    cancel();
    unsubscribe();
  }
}

/** Calls `callback` after all pending promise callbacks have run. */
export function onNextTurn(callback: () => void): void {
  (realSetImmediate ?? (nodeProcess() && globalThis.setImmediate) ?? setTimeout)(callback);
}

export function nextTurn(): Promise<void> {
  return new Promise((resolve) => onNextTurn(resolve));
}

export function deferred<T = void>(): { promise: Promise<T>; resolve: (value: T) => void } {
  let resolve!: (value: T) => void;
  return { promise: new Promise<T>((settle) => (resolve = settle)), resolve };
}

/** Returns an exponential backoff with jitter. `round` starts at 0. */
export function backoffMs(round: number, baseMs: number, maxMs: number): number {
  return Math.min(maxMs, baseMs * 2 ** round) * (0.5 + Math.random() / 2);
}
