import type { InputOf, PayloadOf, ReturnOf } from "./definitions.js";
import type { Job, NewJob } from "./jobs.js";
import type { Steps } from "./steps.js";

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
  /**
   * Whether each call receives consecutive jobs of one group, in order and without waiting for more. The function must stop at
   * the first job that fails, and return the entries up to its error. The remaining jobs are released. Steps, waits and
   * `pullAheadMs` are rejected. Jobs without a group are batched as usual. Default: false.
   */
  ordered?: boolean;
}

/** The job that a handler is running. Its functions can be destructured. */
export interface RunningJob<Entry = any, Jobs = any> extends Omit<Job<PayloadOf<Entry>>, "lease">, Steps<Jobs> {
  /** The fencing token, which increases with every lease in the queue. Other systems can use it to reject a late worker. */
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
  /**
   * Makes the handler run again `delayMs` milliseconds after it has returned, with its stored steps and without using an attempt:
   * `return job.snooze({ delayMs })`. This run's follow-up jobs are dropped. A call inside a step makes the job dead.
   */
  readonly snooze: (options: { delayMs: number }) => void;
}

/** When a rescheduled job runs again. Its payload and priority are kept unless they are given. */
export type NextRun<Payload = any> = ({ delayMs: number; runAt?: never } | { runAt: Date | string; delayMs?: never }) & {
  payload?: Payload;
  /** The media type of a new binary payload. */
  contentType?: string;
  priority?: number;
  /** Confirms that the next run repeats every step. Without it, a reschedule after a step makes the job dead. */
  startOver?: boolean;
};

/** A job whose handler or step is still running 5 seconds after its signal was aborted. */
export interface StuckJob extends Pick<Job, "id" | "queue" | "type" | "attempt"> {
  /** The job's own timeout counts as a lost lease. */
  cause: "cancelled" | "lease_lost" | "step_timeout";
}
