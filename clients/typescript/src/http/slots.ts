import { after, deferred, onAbort } from "../async.js";
import type { NodeWatch } from "./failover.js";

export const SLOTS = 32;

interface Waiter {
  watch: NodeWatch | undefined;
  end(hasSlot: boolean): void;
}

/**
 * Bounds the requests in flight to one server. Without a bound, every call during a stall opens a connection, and the handshakes
 * keep the server overloaded afterward. Other calls wait in order.
 */
export class RequestSlots {
  readonly #waiters = new Set<Waiter>();
  #used = 0;

  /** Whether more than half of the slots are in use, so that no further request may wait while it holds one. */
  get areScarce(): boolean {
    return this.#used > SLOTS / 2;
  }

  tryTake(): boolean {
    if (this.#used === SLOTS) return false;
    this.#used++;
    return true;
  }

  /** Waits for a slot after `tryTake` has failed. Returns false after the timeout or the abort, or to move to another server. */
  async wait(timeoutMs: number, watch: NodeWatch | undefined, signal: AbortSignal | undefined): Promise<boolean> {
    const { promise, resolve } = deferred<boolean>();
    const end = (hasSlot = false) => {
      this.#waiters.delete(waiter);
      resolve(hasSlot);
    };
    const waiter = { watch, end };
    this.#waiters.add(waiter);
    const cancel = after(timeoutMs, () => end());
    const unsubscribe = onAbort(signal, end);
    const hasSlot = await promise;
    cancel();
    unsubscribe();
    return hasSlot;
  }

  /** Returns a slot. If its request moves to a replacement, the waiting calls follow it. */
  release(replacement: number | undefined): void {
    for (const { watch, end } of this.#waiters) {
      if (replacement === undefined) return end(true);
      if (watch) watch.replacement = replacement;
      end(false);
    }
    this.#used--;
  }
}
