import { currentScope, detached, type Scope } from "./async-context.js";
import { after, deferred, nextTurn, onAbort } from "./async.js";
import type { RequestError } from "./errors.js";
import { UNDELIVERABLE } from "./http/diagnosis.js";
import { byteLength } from "./wire.js";

export const MAX_ITEMS = 1_000;

/** Keeps a shared request below the 1 MiB that a default nginx accepts. */
export const MAX_BYTES = 1_000_000;

/** How long a batch waits for the previous one, so that a request on a dead connection does not hold up all others. */
const MAX_WAIT_MS = 1_000;

export interface BatchProtocol<Result> {
  /** Sends JSON items and returns their results in order. `elapsedMs` is set for a part of a rejected batch: that batch's age. */
  send(items: string[], signal: AbortSignal | undefined, elapsedMs: number | undefined): Promise<Result[]>;
  /** Whether one item may have caused this error, and the items can safely be sent again in smaller requests. */
  canSplit(error: unknown): boolean;
  /** Called when no call is waiting any more. */
  onIdle?(): void;
}

interface Call<Result> {
  item: string;
  signal: AbortSignal | undefined;
  /** The caller's async context, for a request that it does not share. Only the first call of a batch can be alone. */
  scope: Scope | undefined;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/**
 * Combines calls into shared requests: those that are made in the same turn of the event loop, and those that are made while a
 * request is in flight. Nothing waits for a batch to fill, so batches grow with the load.
 */
export class Batcher<Result> {
  readonly #protocol: BatchProtocol<Result>;
  readonly #waiting: Call<Result>[] = [];
  #draining = false;

  constructor(protocol: BatchProtocol<Result>) {
    this.#protocol = protocol;
  }

  /** Sends an item. Aborting the signal rejects only this call, and drops the item if it has not been sent. */
  async add(item: string, signal?: AbortSignal): Promise<Result> {
    let unsubscribe!: () => void;
    try {
      return await new Promise<Result>((resolve, reject) => {
        unsubscribe = onAbort(signal, () => reject(signal?.reason));
        this.#waiting.push({ item, signal, scope: this.#waiting.length === 0 ? currentScope() : undefined, resolve, reject });
        if (!this.#draining) void detached(() => this.#drain());
      });
    } finally {
      unsubscribe();
    }
  }

  async #drain(): Promise<void> {
    this.#draining = true;
    for (await nextTurn(); this.#waiting.length > 0; await nextTurn()) {
      const overdue = deferred();
      const cancel = after(MAX_WAIT_MS, overdue.resolve);
      await Promise.race([this.#send(this.#take()), overdue.promise]);
      cancel();
    }
    this.#draining = false;
    this.#protocol.onIdle?.();
  }

  #take(): Call<Result>[] {
    let count = 0;
    let bytes = 0;
    for (const { item } of this.#waiting) {
      bytes += byteLength(item);
      if (count === MAX_ITEMS || (count > 0 && bytes > MAX_BYTES)) break;
      count++;
    }
    return this.#waiting.splice(0, count);
  }

  /** Settles the calls, and never rejects. A rejected batch is halved until the item that caused the rejection is alone. */
  async #send(calls: Call<Result>[], batchSentAt?: number): Promise<void> {
    calls = calls.filter((call) => !call.signal?.aborted);
    if (calls.length === 0) return;
    const now = performance.now();
    try {
      const request = () => this.#request(calls, batchSentAt === undefined ? undefined : now - batchSentAt);
      const scope = calls.length === 1 ? calls[0]!.scope : undefined;
      const results = await (scope ? scope(request) : request());
      calls.forEach((call, i) => call.resolve(results[i]!));
    } catch (error) {
      if (calls.length === 1 || !this.#protocol.canSplit(error)) return calls.forEach((call) => call.reject(error));
      const half = Math.ceil(calls.length / 2);
      const first = this.#send(calls.slice(0, half), batchSentAt ?? now);
      // A diagnosis takes time, for which the other half must not wait.
      if ((error as RequestError).code !== UNDELIVERABLE) await first;
      await Promise.all([first, this.#send(calls.slice(half), batchSentAt ?? now)]);
    }
  }

  /** The request is aborted when all of its callers have given up, because it would otherwise keep the process alive. */
  async #request(calls: Call<Result>[], elapsedMs: number | undefined): Promise<Result[]> {
    const items = calls.map((call) => call.item);
    if (calls.some((call) => !call.signal)) return this.#protocol.send(items, undefined, elapsedMs);
    const controller = new AbortController();
    let interested = calls.length;
    const subscriptions = calls.map((call) => onAbort(call.signal, () => --interested === 0 && controller.abort()));
    try {
      return await this.#protocol.send(items, controller.signal, elapsedMs);
    } finally {
      for (const unsubscribe of subscriptions) unsubscribe();
    }
  }
}
