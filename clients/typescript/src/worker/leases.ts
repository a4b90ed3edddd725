import { Batcher } from "../batcher.js";
import { RequestError } from "../errors.js";
import { UNDELIVERABLE } from "../http/diagnosis.js";
import { isRejection, type Transport } from "../transport.js";
import type { Job } from "../types/jobs.js";

const OMITTED_ERROR = "The error was omitted, because a request with it could not be delivered.";
const NOTICE = [
  { level: "warning", message: "Log lines or progress were omitted, because a request with them could not be delivered." },
];

type Item = Record<string, unknown>;

export type Verb = "ack" | "nack" | "reschedule" | "release" | "extend";

/** State writes can be large and slow, so plain extensions must not share their requests. */
type Lane = Verb | "state";

export interface LeasedJob extends Job {
  lease: {
    token: string;
    fence: number;
    expiresAt: string;
    remainingMs: number;
    blocksOthers?: boolean;
    timeoutMs?: number;
    acceptsPatches?: boolean;
  };
}

export interface LeaseResult {
  status: "ok" | "lease_lost" | "not_applied" | "unknown" | "invalid";
  code?: string;
  detail?: string;
  /** The field for which the item was rejected, such as `/result`. */
  pointer?: string;
  /** With `not_applied`: the follow-up jobs wait for a quota, and the call should be repeated after this delay. */
  retryAfterMs?: number;
  remainingMs?: number;
  cancelRequested?: boolean;
  mayFinish?: boolean;
  /** For an extension with a patch: the highest sequence that the lease has stored. */
  resumeSequence?: number;
}

/** Converts the failure of a request to the status `invalid` if it is final, and to `unknown` otherwise. */
export function resultOfError(error: unknown): LeaseResult {
  // A proxy's limit on the size of a request is as final as a node's.
  if (error instanceof RequestError && error.status === 413)
    return { status: "invalid", code: "payload_too_large", detail: error.message };
  if (isUndeliverable(error)) return { status: "invalid", code: UNDELIVERABLE, detail: (error as Error).message };
  if (!isRejection(error)) return { status: "unknown", detail: (error as Error | undefined)?.message };
  return { status: "invalid", code: error.code, detail: error.message, pointer: error.errors[0]?.pointer };
}

/** Returns an item's JSON text, or the result for an item that has none. */
export function encodeItem(item: Item): string | LeaseResult {
  try {
    return JSON.stringify(item);
  } catch (error) {
    return { status: "invalid", code: "invalid_request", detail: String(error) };
  }
}

function isUndeliverable(error: unknown): boolean {
  return error instanceof RequestError && (error.code === UNDELIVERABLE || error.status === 413);
}

/** Returns the item with less diagnostic text, which must not cost a lease or an outcome, or nothing if it has none. */
function reduce(item: Item): Item | undefined {
  if ((item.logs && item.logs !== NOTICE) || item.progress !== undefined)
    return { ...item, logs: NOTICE, progress: undefined, progressSequence: undefined };
  if (item.reason) return { ...item, reason: undefined };
  return item.error && item.error !== OMITTED_ERROR ? { ...item, error: OMITTED_ERROR } : undefined;
}

/** Sends the operations on leases in batches. All of them are idempotent, so they need no idempotency keys. */
export class LeaseOperations {
  readonly #transport: Transport;
  readonly #batchers: Partial<Record<Lane, Batcher<LeaseResult>>> = {};

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Never rejects. */
  async send(verb: Verb, item: Item, signal: AbortSignal): Promise<LeaseResult> {
    const json = encodeItem(item);
    if (typeof json !== "string") return json;
    const lane = verb === "extend" && item.resumeSequence ? "state" : verb;
    try {
      return await (this.#batchers[lane] ??= this.#createBatcher(lane)).add(json, signal);
    } catch (error) {
      const plain = isUndeliverable(error) && reduce(item);
      if (plain) return this.send(verb, plain, signal);
      const result = resultOfError(error);
      // Nothing can replace a plain extension, so it is repeated.
      return result.code === UNDELIVERABLE && lane === "extend" ? { ...result, status: "unknown" } : result;
    }
  }

  /** Sends items in one request that is never split. If it fails, all results are `unknown`, because none is its item's own. */
  sendTogether(verb: Verb, items: string[], signal: AbortSignal): Promise<LeaseResult[]> {
    return this.#request(verb, items, signal).catch((error) => items.map(() => ({ ...resultOfError(error), status: "unknown" })));
  }

  async #request(lane: Lane, items: string[], signal: AbortSignal | undefined): Promise<LeaseResult[]> {
    const verb = lane === "state" ? "extend" : lane;
    const isUrgent = verb === "extend" || verb === "release";
    const request = { method: "POST", path: `v1/leases/${verb}`, body: `{"${verb}s":[${items.join(",")}]}` } as const;
    const probe = { body: `{"${verb}s":[{"token":"probe"}]}`, isCostly: items.length === 1 && lane !== "extend" };
    return (await this.#transport.send<{ results: LeaseResult[] }>({ ...request, isUrgent, signal, probe })).results;
  }

  #createBatcher(lane: Lane): Batcher<LeaseResult> {
    return new Batcher({
      send: (items, signal) => this.#request(lane, items, signal),
      // A proxy's 413 has an unknown outcome, which does not matter for idempotent items.
      canSplit: (error) => (isRejection(error) && error.status !== 401) || isUndeliverable(error),
    });
  }
}
