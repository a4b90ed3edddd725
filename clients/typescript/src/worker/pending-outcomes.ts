import { after } from "../async.js";
import { MAX_BYTES, MAX_ITEMS } from "../batcher.js";
import { byteLength } from "../wire.js";
import type { LeaseResult } from "./leases.js";

/** The longest time that an outcome waits for a lease request. */
const MAX_WAIT_MS = 10;

const VERBS = ["ack", "nack", "reschedule"] as const;

export type SharedVerb = (typeof VERBS)[number];

interface Entry {
  verb: SharedVerb;
  item: string;
  resolve(result: LeaseResult | undefined): void;
}

/** The outcomes that one lease request carries. */
export interface Finish {
  /** The value of the request's `finish` field. */
  json: string;
  /** Passes the results to their jobs. A job without a result sends its outcome separately. Only the first call counts. */
  settle(results?: readonly LeaseResult[]): void;
}

/** Holds outcomes for the next lease request, which saves a replicated round trip. */
export class PendingOutcomes {
  readonly #onAdded: () => void;
  #entries: Entry[] = [];
  #bytes = 0;
  #cancelTimer: (() => void) | undefined;

  /** After `onAdded`, the owner calls `take` or `flush`, unless the outcome may wait. */
  constructor(onAdded: () => void) {
    this.#onAdded = onAdded;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** Returns the result of the outcome, or `undefined` if the caller must send it separately. */
  add(verb: SharedVerb, item: string): Promise<LeaseResult | undefined> | undefined {
    const bytes = byteLength(item);
    if (this.size === MAX_ITEMS || this.#bytes + bytes > MAX_BYTES) return undefined;
    if (this.size === 0) this.#cancelTimer = after(MAX_WAIT_MS, () => this.flush());
    this.#bytes += bytes;
    this.#onAdded();
    return new Promise((resolve) => this.#entries.push({ verb, item, resolve }));
  }

  /** Like `add`, for outcomes that must stay in order. It adds the first ones that fit, and returns their results. */
  addAll(verb: SharedVerb, items: string[]): Promise<(LeaseResult | undefined)[]> {
    const results = [];
    for (const item of items) {
      const result = this.add(verb, item);
      if (!result) break;
      results.push(result);
    }
    return Promise.all(results);
  }

  /** Removes the outcomes for a lease request. */
  take(): Finish | undefined {
    if (this.size === 0) return undefined;
    const entries = this.#clear();
    const lists = VERBS.map((verb) => entries.filter((entry) => entry.verb === verb)).filter((list) => list.length > 0);
    const fields = lists.map((list) => `"${list[0]!.verb}s":[${list.map(({ item }) => item).join(",")}]`);
    return {
      json: `{${fields.join(",")}}`,
      settle: (results) => lists.flat().forEach((entry, i) => entry.resolve(results?.[i])),
    };
  }

  /** Has all outcomes sent separately. */
  flush(): void {
    for (const entry of this.#clear()) entry.resolve(undefined);
  }

  #clear(): Entry[] {
    this.#cancelTimer?.();
    this.#bytes = 0;
    return this.#entries.splice(0);
  }
}
