import type { EnqueuedJob, NewJob } from "./jobs.js";
import type { RunningJob } from "./worker.js";

/** Code that runs around every enqueue and every handler. The first middleware of a list is the outermost. */
export interface Middleware {
  /**
   * Runs in the caller's async context, before concurrent calls are combined. To change the jobs, pass copies to `next`, in the
   * same number and order. To refuse them, throw.
   *
   * For follow-up, child and outbox jobs, `next` resolves to an empty array, because they are sent later.
   */
  enqueue?(
    queue: string,
    jobs: readonly NewJob[],
    next: (jobs: readonly NewJob[]) => Promise<EnqueuedJob[]>,
    context: EnqueueContext,
  ): Promise<EnqueuedJob[]>;
  /**
   * Runs around the handler, also for each job of a batch. `next` resolves to the result as JSON, or rejects with the error that
   * ends the run. What this method returns or throws takes the place of that outcome, unless the run was interrupted or a step,
   * cursor or wait was misused.
   */
  handle?(job: RunningJob, context: HandleContext, next: () => Promise<unknown>): unknown;
}

export interface EnqueueContext {
  /** The method that the application called. */
  readonly method: "enqueue" | "enqueueMany" | "followUp" | "waitForJobs" | "outbox";
  /** The running job that adds a follow-up or child job. */
  readonly parent?: RunningJob;
  /** The caller's key. The cluster rejects a repeated call whose jobs differ, so add nothing to them that varies. */
  readonly idempotencyKey?: string;
  /**
   * Set this to trace a call that has an `idempotencyKey`. It is sent as a header of the request, which may vary, and the cluster
   * copies it to the jobs that have no `traceparent`.
   */
  traceparent?: string;
}

export interface HandleContext {
  /** Whether this error fails the attempt. It does not if the job begins a wait, is cancelled, or is released by a shutdown. */
  isFailure(error: unknown): boolean;
}
