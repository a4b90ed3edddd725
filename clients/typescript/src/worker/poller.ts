import { backoffMs, sleep } from "../async.js";
import { RequestError } from "../errors.js";
import { isRejection, type ApiRequest, type Transport } from "../transport.js";
import type { Logger, WorkerOptions } from "../types/worker.js";
import { URGENT_TIMEOUT_MS, type LeasedJob } from "./leases.js";

const MAX_JOBS = 1_000;
const WAIT_MS = 10_000;

/** A request without a key cannot be repeated to learn what it was granted, so it is short, and a shutdown waits for it. */
const UNKEYED_WAIT_MS = 1_000;

interface PollerOptions {
  transport: Transport;
  logger: Logger;
  request: Pick<WorkerOptions, "queues" | "leaseMs"> & { worker: string };
  /** Aborted when the worker stops leasing. */
  stopping: AbortSignal;
  /** Aborted when a stopping worker gives up its last requests. */
  deadline: AbortSignal;
}

/** Sends a worker's lease requests, one at a time. */
export class Poller {
  readonly #options: PollerOptions;
  #spansShards = false;

  constructor(options: PollerOptions) {
    this.#options = options;
  }

  /**
   * Waits for up to `maxJobs` jobs, and outlasts outages. If the worker stops meanwhile, it returns what the request had already
   * been granted, which the caller must release. Throws if the cluster refuses the worker.
   */
  async lease(maxJobs: number): Promise<LeasedJob[]> {
    const { logger, request, stopping, deadline } = this.#options;
    // All retries have the same key, so that a grant whose response was lost is delivered again.
    const key = crypto.randomUUID();
    let mayHaveGrant = false;
    const onAmbiguous = () => (mayHaveGrant = true);
    for (let failures = 0; !stopping.aborted;) {
      try {
        return this.#spansShards
          ? await this.#send(maxJobs, { waitMs: UNKEYED_WAIT_MS, signal: deadline })
          : await this.#send(maxJobs, { waitMs: WAIT_MS, signal: stopping, idempotencyKey: key, onAmbiguous });
      } catch (error) {
        if (stopping.aborted) break;
        if (!(error instanceof RequestError)) throw error;
        if (!this.#spansShards && request.queues.length > 1 && error.errors.some(({ pointer }) => pointer === "/queues")) {
          // The server rejects an idempotency key if the queues belong to different shards.
          this.#spansShards = true;
          continue;
        }
        if (isRejection(error)) throw error;
        logger.warn(`Leasing jobs failed, and the worker keeps trying: ${error.message}`);
        await sleep(Math.max(backoffMs(failures++, 500, 5_000), error.retryAfterMs ?? 0), stopping);
      }
    }
    return mayHaveGrant && !this.#spansShards ? this.#recoverGrant(maxJobs, key) : [];
  }

  async #recoverGrant(maxJobs: number, idempotencyKey: string): Promise<LeasedJob[]> {
    const { logger, deadline } = this.#options;
    try {
      return await this.#send(maxJobs, { waitMs: 0, timeoutMs: URGENT_TIMEOUT_MS, signal: deadline, idempotencyKey });
    } catch (error) {
      // A request for queues of several shards cannot have been granted anything under a key.
      if (error instanceof RequestError && error.code === "invalid_request") return [];
      logger.warn(`If the last lease request was granted jobs, they run again after their leases expire: ${error}`);
      return [];
    }
  }

  async #send(maxJobs: number, options: Omit<ApiRequest, "method" | "path">): Promise<LeasedJob[]> {
    const { transport, request } = this.#options;
    const body = JSON.stringify({ ...request, maxJobs: Math.min(maxJobs, MAX_JOBS), waitMs: options.waitMs });
    return (await transport.send<{ jobs: LeasedJob[] }>({ method: "POST", path: "v1/leases", body, ...options })).jobs;
  }
}
