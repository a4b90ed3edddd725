import type { BatchHandler } from "../worker/batch.js";
import type { InputOf, PayloadOf, ReturnOf } from "./definitions.js";
import type { AnyJobs, Job, NewJob } from "./jobs.js";
import type { Middleware } from "./middleware.js";
import type { Steps } from "./steps.js";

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
  /** How long running jobs may take to finish during a shutdown before they are aborted and released. Default: 20,000. */
  gracePeriodMs?: number;
  /** Receives failures of jobs and requests. Default: `console`. */
  logger?: Logger;
  /** Runs around every handler, follow-up job and child job of this worker, inside the middleware of the client. */
  middleware?: readonly Middleware[];
}

export interface Logger {
  warn(message: string, details?: LogDetails): void;
  error(message: string, details?: LogDetails): void;
}

/** The subjects of a log message, for structured logging. The message is complete without them. */
export interface LogDetails {
  /** The value that was thrown. */
  error?: unknown;
  job?: Pick<Job, "id" | "queue" | "type" | "attempt" | "maxAttempts">;
}

export type Handlers<Jobs = AnyJobs> = {
  [Type in keyof Jobs]?: Handler<Jobs[Type], Jobs> | BatchHandler<Jobs[Type], Jobs>;
} & (string extends keyof Jobs ? unknown : { "*"?: Handler<any, Jobs> | BatchHandler<any, Jobs> });

/**
 * Runs a job. The value that it returns or resolves to is stored as the job's result, and an exception fails the attempt. `Entry`
 * is the job type's entry of `Jobs`, such as the type of its payload.
 */
export type Handler<Entry = any, Jobs = any> = (job: RunningJob<Entry, Jobs>) => Awaitable<ReturnOf<Entry>>;

type Awaitable<T> = T | PromiseLike<T>;

/** Runs several jobs. It returns nothing if all succeed, or one entry per job: an `Error` that fails the job, or its result. */
export type BatchFunction<Entry = any, Jobs = any> = (
  jobs: readonly RunningJob<Entry, Jobs>[],
) => Awaitable<readonly BatchEntry<ReturnOf<Entry> | Error>[] | (undefined extends ReturnOf<Entry> ? void : never)>;

type BatchEntry<Outcome> = Awaitable<Outcome> | PromiseSettledResult<Outcome>;

export interface BatchOptions {
  /** The maximum number of jobs in one call. Default: 100. */
  maxSize?: number;
  /** How long the first job of a batch waits for more jobs. Default: 1,000. */
  maxWaitMs?: number;
}

/** The job that a handler is running. Its functions can be destructured. */
export interface RunningJob<Entry = any, Jobs = any> extends Omit<Job<PayloadOf<Entry>>, "lease">, Steps<Jobs> {
  /** The fencing token, which increases with every lease. Other systems can use it to reject a worker that lost its lease. */
  readonly fence: number;
  /** Aborted with a `JobAbortedError` when the job is cancelled, its lease is lost, or the grace period of a shutdown ends. */
  readonly signal: AbortSignal;
  /** Sets the job's progress to a JSON value of up to 4 KiB. The latest value is sent about once per second. */
  readonly setProgress: (progress: unknown) => void;
  /** Adds a line to the job's log. New lines are sent about once per second. The default level is `info`. */
  readonly log: (message: string, level?: "debug" | "info" | "warning" | "error") => void;
  /**
   * Enqueues a job atomically with the success of this run (`then` in the HTTP API). It is dropped if the run ends otherwise.
   * Calling this or `reschedule` inside a step fails the job permanently, because a later run would skip the call.
   * So does advancing a cursor past this call, or adding more than 1,000 jobs.
   */
  readonly followUp: (queue: string, job: NewJob<Jobs>) => void;
  /**
   * Like `followUp`, but enqueues the job only if this run's failure makes this job dead. Call it before the code that can fail.
   * Nothing is enqueued if this job is retried or cancelled, or if it dies by a crash, a timeout or its expiry.
   */
  readonly followUpIfDead: (queue: string, job: NewJob<Jobs>) => void;
  /** Makes the same job run again later if this run succeeds. Such a run has no result, so the handler must return nothing. */
  readonly reschedule: (next: NextRun<InputOf<Entry>>) => void;
}

/** When a rescheduled job runs again. Its payload and priority are kept unless they are given. */
export type NextRun<Payload = any> = ({ delayMs: number; runAt?: never } | { runAt: Date | string; delayMs?: never }) & {
  payload?: Payload;
  /** The media type of a new binary payload. */
  contentType?: string;
  priority?: number;
};

/** A job whose handler is still running 5 seconds after its signal was aborted. */
export interface StuckJob extends Pick<Job, "id" | "queue" | "type" | "attempt"> {
  /** A timeout counts as a lost lease. */
  cause: "cancelled" | "lease_lost";
}
