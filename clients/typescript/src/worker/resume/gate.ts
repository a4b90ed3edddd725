import { nextTurn } from "../../async.js";
import type { ResumeState } from "./state.js";

/**
 * Delivers the outcomes of overlapping steps in the order of their ranks, so that a race has the same winner in every run. Each
 * delivery has its own turn of the event loop, so the handler has reacted to one outcome before the next is chosen.
 */
export class Gate {
  /** Sorted by rank. */
  readonly #queue: { rank: number; deliver(): void }[] = [];
  readonly #highestStoredRank: number;
  readonly #afterReplays: (() => void)[] = [];
  #highestRank: number;
  #isDelivering = false;

  constructor(state: ResumeState) {
    const ranks = state.names("order").map((name) => state.get("order", name) as number);
    this.#highestRank = this.#highestStoredRank = Math.max(0, ...ranks);
  }

  get mayReplay(): boolean {
    return this.#highestStoredRank > 0;
  }

  nextRank(): number {
    return ++this.#highestRank;
  }

  /** Resolves when the handler may receive the stored outcome with this rank. */
  turnOf(rank: number): Promise<void> {
    return new Promise((deliver) => {
      this.#queue.splice(this.#queue.findLastIndex((entry) => entry.rank <= rank) + 1, 0, { rank, deliver });
      void this.#deliverAll();
    });
  }

  /** Resolves when the handler has yielded, and no outcome of an earlier run is queued. */
  afterReplays(): Promise<void> {
    if (!this.mayReplay) return Promise.resolve();
    return new Promise((resolve) => {
      this.#afterReplays.push(resolve);
      void this.#deliverAll();
    });
  }

  async #deliverAll(): Promise<void> {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    while (this.#queue.length + this.#afterReplays.length > 0) {
      await nextTurn();
      const isReplay = (this.#queue[0]?.rank ?? Infinity) <= this.#highestStoredRank;
      if (isReplay || this.#afterReplays.length === 0) this.#queue.shift()!.deliver();
      else for (const resolve of this.#afterReplays.splice(0)) resolve();
    }
    this.#isDelivering = false;
  }
}
