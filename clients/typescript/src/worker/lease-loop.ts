import { backoffMs, sleep } from "../async.js";
import { RequestError } from "../errors.js";
import { UNDELIVERABLE } from "../http/diagnosis.js";
import { isRejection, type ApiRequest, type Transport } from "../transport.js";
import type { WorkerOptions } from "../types/worker-options.js";
import type { Logger } from "../types/worker.js";
import type { LeasedJob, LeaseResult } from "./leases.js";
import type { Finish } from "./pending-outcomes.js";

/** The limit of `maxJobs` and `prefetch` together. */
export const MAX_JOBS = 1_000;

/** The most types that a request can name. Further types are leased one job of a group at a time. */
export const MAX_ORDERED_TYPES = 100;

/** A poll on a dead connection times out early enough for its repetition to recover a default lease of 30 seconds. */
const WAIT_MS = 10_000;

/** A request without a key cannot be repeated to learn what it was granted, so it is short, and a shutdown waits for it. */
const UNKEYED_WAIT_MS = 1_000;

/** A request that leaves out a queue is short, because that queue's postponed outcomes may succeed meanwhile. */
const PARTIAL_WAIT_MS = 1_000;

/** How long the worker does not prefetch after a request has exceeded a node's `Limits:LeaseJobs`. */
const PREFETCH_PAUSE_MS = 60_000;

const CLUSTER_TOO_OLD =
  "This worker needs cluster version 4, and leases no jobs until the cluster has it. " +
  "Update all nodes. If they then run release 1.2.0, also run 'raftqueue cluster upgrade'.";

/** Giving up a request also gives up its key, and with it any jobs that it was granted. */
const PROBE = { body: '{"queues":[]}', isCostly: true };

interface LeaseLoopOptions {
  transport: Transport;
  logger: Logger;
  request: Pick<WorkerOptions, "queues" | "leaseMs"> & { worker: string };
  /** Aborted when the worker stops leasing. */
  stopping: AbortSignal;
  /** Aborted when a stopping worker gives up its last requests. */
  deadline: AbortSignal;
}

/** The fields that differ between a worker's lease requests. They must not change under one idempotency key. */
export interface Demand {
  queues: WorkerOptions["queues"];
  maxJobs: number;
  prefetch?: number;
  pullAheadMs?: number;
  orderedBatchTypes?: string[];
  orderedBatchSize?: number;
  finish?: Finish;
}

export interface LeaseResponse {
  jobs: LeasedJob[];
  results?: LeaseResult[];
  retryAfterMs?: number;
}

/**
 * A worker needs cluster version 4, but the role `work` may not read the version. Its requests therefore have an
 * `orderedBatchSize` until one succeeds, because every older cluster rejects that field before it leases anything. Batches of one
 * job do not change which jobs are leased.
 */
function withVersionCheck({ orderedBatchTypes = ["*"], orderedBatchSize = 1, ...demand }: Demand): Demand {
  return { ...demand, orderedBatchTypes, orderedBatchSize, pullAheadMs: undefined };
}

/** Sends a worker's lease requests, one at a time. */
export class LeaseLoop {
  readonly #options: LeaseLoopOptions;
  #spansShards = false;
  #prefetchResumesAt: number;
  #hasClusterVersion = false;

  constructor(options: LeaseLoopOptions) {
    this.#options = options;
    const isWeighted = options.request.queues.some((queue) => typeof queue !== "string");
    this.#prefetchResumesAt = isWeighted ? Infinity : 0;
  }

  /** Whether the cluster is expected to accept a request with `prefetch`. */
  get mayPrefetch(): boolean {
    return performance.now() >= this.#prefetchResumesAt;
  }

  /**
   * Waits for jobs, unless the request carries outcomes, and outlasts outages. If the worker stops meanwhile, it returns what the
   * request had already been granted, which the caller must release. Throws if the cluster refuses the worker.
   */
  async lease(demand: Demand): Promise<LeasedJob[]> {
    const { logger, request, stopping } = this.#options;
    // All retries have the same key, so that a grant whose response was lost is delivered again.
    const key = crypto.randomUUID();
    let mayHaveGrant = false;
    const onFailedAttempt = (isAmbiguous: boolean) => {
      mayHaveGrant ||= isAmbiguous;
      // Outcomes do not wait for the retries, because an overloaded node rejects lease requests but still accepts outcomes.
      demand.finish?.settle();
    };
    for (let failures = 0; !stopping.aborted;) {
      try {
        return await this.#poll(demand, key, !mayHaveGrant, onFailedAttempt);
      } catch (error) {
        demand.finish?.settle();
        if (stopping.aborted) break;
        if (!(error instanceof RequestError)) throw error;
        const rejects = (field: string) => error.errors.some(({ pointer }) => pointer === field);
        if (rejects("/prefetch")) this.#prefetchResumesAt = performance.now() + PREFETCH_PAUSE_MS;
        // One outcome can cause any final response, including a proxy's 413. A 429 must not lose an earlier grant.
        const { status = 0 } = error;
        const isFinal = (status >= 400 && status < 500 && !(status === 429 && mayHaveGrant)) || status === 501;
        if (error.code === UNDELIVERABLE || (isFinal && (demand.finish || demand.prefetch)))
          return this.lease({ ...demand, prefetch: undefined, finish: undefined });
        if (!this.#spansShards && request.queues.length > 1 && rejects("/queues")) {
          // The server rejects an idempotency key if the queues belong to different shards.
          this.#spansShards = true;
          continue;
        }
        // Nodes before release 1.2.0 do not know the field of the version check.
        if (error.code === "upgrade_required" || rejects("/orderedBatchSize")) logger.warn(CLUSTER_TOO_OLD, { error });
        else if (isRejection(error)) throw error;
        else logger.warn(`Leasing jobs failed, and the worker keeps trying: ${error.message}`, { error });
        await sleep(Math.max(backoffMs(failures++, 500, 5_000), error.retryAfterMs ?? 0), stopping);
      }
    }
    return mayHaveGrant && !this.#spansShards ? this.#recoverGrant(demand, key) : [];
  }

  async #poll(
    demand: Demand,
    idempotencyKey: string,
    isNewPoll: boolean,
    onFailedAttempt: ApiRequest["onFailedAttempt"],
  ): Promise<LeasedJob[]> {
    const { request, stopping, deadline } = this.#options;
    const keyedWaitMs = demand.queues.length < request.queues.length ? PARTIAL_WAIT_MS : WAIT_MS;
    // The results of the outcomes arrive with the response, so a request that carries any does not wait.
    // The version check cannot be combined with pulling ahead, so the next request must follow it at once.
    const isImmediate = demand.finish || (demand.pullAheadMs && !this.#hasClusterVersion);
    const waitMs = isImmediate ? 0 : this.#spansShards ? UNKEYED_WAIT_MS : keyedWaitMs;
    const options = this.#spansShards ? { signal: deadline } : { signal: stopping, idempotencyKey, isNewPoll };
    const { jobs, results, retryAfterMs } = await this.#send(demand, { ...options, waitMs, onFailedAttempt });
    this.#hasClusterVersion = true;
    demand.finish?.settle(results);
    if (retryAfterMs && jobs.length === 0) await sleep(retryAfterMs, stopping);
    return jobs;
  }

  async #recoverGrant(demand: Demand, idempotencyKey: string): Promise<LeasedJob[]> {
    const { logger, deadline } = this.#options;
    try {
      return (await this.#send(demand, { waitMs: 0, isUrgent: true, signal: deadline, idempotencyKey })).jobs;
    } catch (error) {
      // An invalid request, such as one for queues of several shards, cannot have been granted anything.
      if (error instanceof RequestError && error.code === "invalid_request") return [];
      logger.warn(`If the last lease request was granted jobs, they run again after their leases expire: ${error}`, { error });
      return [];
    }
  }

  #send(demand: Demand, options: Omit<ApiRequest, "method" | "path">): Promise<LeaseResponse> {
    const { transport, request } = this.#options;
    const { prefetch, finish, ...fields } = this.#hasClusterVersion ? demand : withVersionCheck(demand);
    const { waitMs } = options;
    const json = JSON.stringify({ ...request, ...fields, prefetch: prefetch || undefined, waitMs });
    const body = finish ? `${json.slice(0, -1)},"finish":${finish.json}}` : json;
    return transport.send({ method: "POST", path: "v1/leases", body, probe: finish && PROBE, ...options });
  }
}
