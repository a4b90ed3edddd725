import type { Enqueuer } from "../enqueuer.js";
import type { Pipeline } from "../middleware.js";
import type { Transport } from "../transport.js";
import type { CallOptions } from "../types/client.js";
import type { Dependency } from "../types/jobs.js";
import type { Logger } from "../types/worker.js";
import type { LeaseOperations } from "./leases.js";
import type { PendingOutcomes } from "./pending-outcomes.js";
import type { PostponedJobs } from "./postponed.js";

/** What the jobs of a worker share. The signals are the stages of a shutdown, in their order. */
export interface WorkerContext {
  client: { listDependencies(id: string, options: CallOptions): AsyncIterable<Dependency> };
  /** Enqueues through the worker's middleware, which includes that of the client. */
  enqueuer: Pick<Enqueuer, "one">;
  transport: Transport;
  pipeline: Pipeline;
  leases: LeaseOperations;
  pendingOutcomes: PendingOutcomes;
  postponed: PostponedJobs;
  logger: Logger;
  leaseMs: number | undefined;
  /** The worker leases no more jobs. */
  stopping: AbortSignal;
  /** The grace period is over, and the handlers are aborted. */
  aborting: AbortSignal;
  /** The worker gives up its last requests. */
  deadline: AbortSignal;
  /** Stops the worker and makes it reject with this error. */
  fail(error: unknown): void;
  hasFailed(): boolean;
}
