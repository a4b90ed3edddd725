import { after, deferred } from "../async.js";
import { MAX_BYTES } from "../batcher.js";
import { byteLength } from "../wire.js";
import type { WorkerContext } from "./context.js";
import type { LeaseResult } from "./leases.js";
import type { SharedVerb } from "./pending-outcomes.js";

/** How long an outcome waits for those of the later jobs, in order to share a request with them. */
const MAX_WAIT_MS = 10;

/** An outcome that can share a request with others of its verb. */
export interface Offer {
  verb: SharedVerb;
  item: string;
}

/**
 * Makes the jobs of an ordered batch take turns in reporting their outcomes. A job sends its outcome only when those before it
 * are final, or in the same request, in which the cluster defers it with any earlier one.
 */
export class OrderedOutcomes {
  readonly #offers: (Offer | undefined)[] = [];
  readonly #results: (LeaseResult | undefined)[] = [];
  /** For each job, whether it or an earlier one may run again, although its handler succeeded. */
  readonly #isUndone: ReturnType<typeof deferred<boolean>>[] = [];
  readonly #postponed = deferred<"postponed">();
  #onOffered: (() => void) | undefined;
  #offered = 0;
  #maxItems = Infinity;

  offer(index: number, offer: Offer | undefined): void {
    this.#offers[index] = offer;
    this.#offered++;
    this.#onOffered?.();
  }

  /** Resolves when the earlier jobs have reported their outcomes, with whether one of them is undone. */
  turn(index: number): Promise<boolean> {
    return index === 0 ? Promise.resolve(false) : this.#end(index - 1).promise;
  }

  /** Resolves when the cluster postpones an outcome for the first time. */
  get postponed(): Promise<"postponed"> {
    return this.#postponed.promise;
  }

  onPostponed(): void {
    this.#postponed.resolve("postponed");
  }

  /** Passes the turn to the next job. Only the first call counts. */
  endTurn(index: number, isUndone: boolean): void {
    this.#end(index).resolve(isUndone);
  }

  /** The final result of a job's outcome, if a shared request has returned one. */
  resultOf(index: number): LeaseResult | undefined {
    return this.#results[index];
  }

  /** Sends a job's outcome in one request with those directly after it, if there are any. The call has `size` jobs. */
  async sendFrom(first: number, size: number, worker: WorkerContext): Promise<void> {
    if (first + 1 >= size) return;
    if (this.#offered < size) await this.#awaitOffers(size);
    const { verb } = this.#offers[first]!;
    const items = this.#collect(first, verb);
    if (items.length < 2) return;
    const results = await worker.pendingOutcomes.addAll(verb, items);
    const next = items.findIndex((_, i) => results[i]?.status !== "ok");
    if (next >= 0 && !results[next])
      results.splice(next, Infinity, ...(await worker.leases.sendTogether(verb, items.slice(next), worker.deadline)));
    for (const i of items.keys()) {
      const result = results[i];
      if (result?.status === "ok" || result?.status === "lease_lost") this.#results[first + i] = result;
      // Any of the outcomes, or their size, may have caused the failure.
      else this.#maxItems = items.length / 2;
    }
  }

  #end(index: number) {
    return (this.#isUndone[index] ??= deferred());
  }

  async #awaitOffers(size: number): Promise<void> {
    const { promise, resolve } = deferred();
    const cancel = after(MAX_WAIT_MS, resolve);
    this.#onOffered = () => this.#offered >= size && resolve();
    await promise;
    cancel();
  }

  #collect(first: number, verb: SharedVerb): string[] {
    const items: string[] = [];
    for (let i = first, bytes = 0; this.#offers[i]?.verb === verb && !this.#results[i] && items.length < this.#maxItems; i++) {
      const { item } = this.#offers[i]!;
      if ((bytes += byteLength(item)) > MAX_BYTES) break;
      items.push(item);
    }
    return items;
  }
}
