const TICK_MS = 250;

/** A tenth of the shortest timeout that a prefetched job can have. */
const STALL_MS = 1_000;

/** Detects a blocked event loop, during which a response may have been waiting unread. */
export class StallWatch {
  readonly #timer = setInterval(() => this.#tick(), TICK_MS);
  #tickedAt = performance.now();
  #hasStalled = false;

  get hasStalled(): boolean {
    return this.#hasStalled || performance.now() - this.#tickedAt >= STALL_MS;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    this.#hasStalled = this.hasStalled;
    this.#tickedAt = performance.now();
  }
}
