import type { BatchHandler } from "../worker/batch.js";
import type { AnyJobs } from "./jobs.js";
import type { Middleware } from "./middleware.js";
import type { Handler, Logger } from "./worker.js";

export interface WorkerOptions<Jobs = AnyJobs> {
  /** The queues in strict order of priority, or with weights that determine their shares. */
  queues: readonly string[] | readonly { name: string; weight: number }[];
  /**
   * The handler of each job type. The handler for `*` receives all other jobs. Without it, they are released for other workers,
   * except that a job without a type is handled if there is exactly one handler.
   */
  handlers: Handlers<Jobs>;
  /**
   * The maximum number of jobs that run at the same time, including each job of a batch. Default: 10, or the sum of the batch
   * handlers' `maxSize` if that is more.
   */
  concurrency?: number;
  /**
   * The maximum number of leased jobs that wait for a slot. The worker prefetches only as many as it expects to start within
   * 50 ms, and releases those that wait for 100 ms. A crash costs each waiting job an attempt. 0 turns prefetch off.
   * Default: 200.
   */
  maxPrefetch?: number;
  /** If no job is due, the worker runs jobs that are scheduled within this time, up to that much early. Default: 0. */
  pullAheadMs?: number;
  /** The lease duration. The worker extends a lease after a third of it. Default: the queue's setting. */
  leaseMs?: number;
  /** The name that is recorded in each job's attempts. Default: the host name and the process id. */
  name?: string;
  /** Shuts the worker down gracefully. */
  signal?: AbortSignal;
  /** Whether SIGTERM and SIGINT shut the worker down gracefully. A second one ends the grace period. Default: true. */
  handleSignals?: boolean;
  /** How long running jobs may take to finish during a shutdown before they are aborted and released. Default: 25,000. */
  gracePeriodMs?: number;
  /** Receives failures of jobs and requests. Default: `console`. */
  logger?: Logger;
  /** Runs around every handler, follow-up job and child job of this worker, inside the middleware of the client. */
  middleware?: readonly Middleware[];
}

export type Handlers<Jobs = AnyJobs> = {
  [Type in keyof Jobs]?: Handler<Jobs[Type], Jobs> | BatchHandler<Jobs[Type], Jobs>;
} & (string extends keyof Jobs ? unknown : { "*"?: Handler<any, Jobs> | BatchHandler<any, Jobs> });
