import { Batcher } from "../batcher.js";
import { RequestError } from "../errors.js";
import { isRejection, type Transport } from "../transport.js";
import type { Job } from "../types/jobs.js";

export type Verb = "ack" | "nack" | "reschedule" | "release" | "extend";

export interface LeasedJob extends Job {
  lease: { token: string; fence: number; expiresAt: string; remainingMs: number };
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
}

/** Converts the failure of a request to the status `invalid` if it is final, and to `unknown` otherwise. */
export function resultOfError(error: unknown): LeaseResult {
  // A proxy's limit on the size of a request is as final as a node's.
  if (error instanceof RequestError && error.status === 413)
    return { status: "invalid", code: "payload_too_large", detail: error.message };
  if (!isRejection(error)) return { status: "unknown", detail: (error as Error | undefined)?.message };
  return { status: "invalid", code: error.code, detail: error.message, pointer: error.errors[0]?.pointer };
}

/** Sends the operations on leases in batches. All of them are idempotent, so they need no idempotency keys. */
export class LeaseOperations {
  readonly #transport: Transport;
  readonly #batchers: Partial<Record<Verb, Batcher<LeaseResult>>> = {};

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Never rejects. */
  async send(verb: Verb, item: Record<string, unknown>, signal: AbortSignal): Promise<LeaseResult> {
    try {
      return await (this.#batchers[verb] ??= this.#createBatcher(verb)).add(JSON.stringify(item), signal);
    } catch (error) {
      return resultOfError(error);
    }
  }

  #createBatcher(verb: Verb): Batcher<LeaseResult> {
    const isUrgent = verb === "extend" || verb === "release";
    return new Batcher({
      send: async (items, signal) => {
        const request = { method: "POST", path: `v1/leases/${verb}`, body: `{"${verb}s":[${items.join(",")}]}` } as const;
        return (await this.#transport.send<{ results: LeaseResult[] }>({ ...request, isUrgent, signal })).results;
      },
      // A proxy's 413 has an unknown outcome, which does not matter for idempotent items.
      canSplit: (error) => (isRejection(error) && error.status !== 401) || (error as RequestError).status === 413,
    });
  }
}
