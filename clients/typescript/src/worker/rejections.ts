const EVENT = "unhandledRejection";

/** Bun and Deno report an unhandled rejection without calling `process.emit`, where `tolerateUnhandled` filters it. */
export function routeRejectionsThroughEmit(): void {
  if (("Bun" in globalThis || "Deno" in globalThis) && !process.listeners(EVENT).includes(listener)) process.on(EVENT, listener);
}

function listener(reason: unknown, promise: Promise<unknown>): void {
  if (process.listenerCount(EVENT) > 1) return; // The application's listener decides.
  process.off(EVENT, listener);
  const isFiltered = process.emit(EVENT, reason, promise);
  process.on(EVENT, listener);
  if (!isFiltered) throw reason;
}
