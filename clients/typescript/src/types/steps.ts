import type { ResultOf, Stored } from "./definitions.js";
import type { AnyJobs, JobOptions, NewJob } from "./jobs.js";
import type { Message, ReceiveOptions } from "./messages.js";

/**
 * The functions with which a handler resumes where an earlier run of its job stopped. The handler always starts from the top, and
 * these functions skip what is done. They share the job's `resumeState`, which holds up to 1 MiB of JSON.
 *
 * Steps, cursors, waits and sleeps each have their own names. The job fails permanently if a name is used twice, a value
 * cannot be stored as JSON, or the state outgrows its limit.
 */
export interface Steps<Jobs = AnyJobs> {
  /**
   * Runs `action` and stores its result, or returns the stored result if an earlier run has finished the step. A step runs at
   * least once: it runs again if the worker crashes before the result is stored.
   *
   * Return data only through the result, because a later run skips `action`.
   *
   * The handler sees an error only when it is final: it is a `PermanentError` or one of `finalErrors`, or the step or the job has
   * no attempts left. Any other error fails the job's attempt, and no further step starts in this run.
   *
   * @throws `StepError` if the error is final, in every run; `JobInterruptedError` if it is not, or if the worker is stopping;
   * `JobAbortedError` if the job was cancelled or its lease is lost.
   */
  readonly step: <Result>(
    name: string,
    action: (context: StepContext) => Result,
    options?: StepOptions,
  ) => Promise<Stored<Awaited<Result>>>;
  /**
   * Waits for `durationMs` milliseconds without a worker and without using an attempt. A duration of 0 or less returns at once.
   * A sleep cannot be inside a step, or concurrent with a step, a wait or another sleep.
   *
   * @throws `JobInterruptedError` until the time has passed. The handler then runs again.
   */
  readonly sleep: (name: string, durationMs: number) => Promise<void>;
  /**
   * Returns the job's next unread message called `messageName`, even one that was sent before the job started, or `null`
   * after the timeout. Every later run gets the same outcome, except that a snooze or a death directly after a timeout makes it
   * look again. It waits as a `sleep` does, and has the same rules.
   *
   * @throws `JobInterruptedError` until the message arrives or the time has passed. The handler then runs again.
   */
  readonly receive: <Payload = unknown>(
    name: string,
    messageName: string,
    options: ReceiveOptions,
  ) => Promise<Message<Stored<Payload>> | null>;
  /** Returns a position in a long loop, which starts at `initial`, or where an earlier run left it. */
  readonly cursor: <Value>(name: string, initial: Value) => Cursor<Value>;
  /**
   * Enqueues up to 1,000 jobs atomically, and returns their outcomes in the same order when all have finished. The job waits
   * without a worker and without using an attempt: the first call throws `JobInterruptedError`, and the handler runs again later.
   * If one of the jobs dies or is cancelled, so is this job, unless `onFailure` is `run`.
   *
   * A list must be the same in every run. If its data can change, pass a function, which is not called once the wait has begun.
   * A wait cannot be inside a step, or concurrent with a step or another wait.
   */
  readonly waitForJobs: {
    <Result = never, Type extends keyof Jobs = keyof Jobs>(
      name: string,
      jobs: ChildJobs<ChildJob<Jobs> & { type?: Type }>,
      options?: { onFailure?: "die" },
    ): Promise<Success<ChildResult<Result, Jobs[Type]>>[]>;
    <Result = never, Type extends keyof Jobs = keyof Jobs>(
      name: string,
      jobs: ChildJobs<ChildJob<Jobs> & { type?: Type }>,
      options: { onFailure: "die" | "run" },
    ): Promise<JobOutcome<ChildResult<Result, Jobs[Type]>>[]>;
  };
  /** A step that enqueues an external job and returns its id. Trigger the event in a later step, so that it cannot be missed. */
  readonly createExternal: (name: string, options?: ExternalOptions) => Promise<string>;
  /** Waits like `waitForJobs` until the external job `id` has finished. It is `dead` if it failed or timed out. */
  readonly waitForEvent: <Result = unknown>(name: string, id: string) => Promise<JobOutcome<Result>>;
}

/** An invalid or unknown option makes the job dead. */
export interface StepOptions {
  /** The number of failed attempts after which the step's error is final. Default and upper bound: what the job has left. */
  attempts?: number;
  /** The errors that are final at once, as classes or their names. Subclasses match too. */
  finalErrors?: readonly (string | (abstract new (...args: any[]) => unknown))[];
  /**
   * The milliseconds after which the signal of one attempt is aborted. The worker waits for the function to end, and the attempt
   * then fails with a `TimeoutError`, whatever the function returns or throws. Default: no limit.
   */
  timeoutMs?: number;
  /**
   * Marks a step that a deployment has added before a wait, so that it also runs for the jobs that have begun that wait. Without
   * it, the worker leaves such jobs to the code that began the wait.
   */
  addedLater?: boolean;
}

export interface StepContext {
  /** Aborted with the job's `signal`, and when the step's `timeoutMs` has passed. */
  readonly signal: AbortSignal;
}

/** The type that the caller has given, or else the declared results of the jobs. */
type ChildResult<Given, Entry> = [Given] extends [never] ? ResultOf<Entry> : Given;

export interface Cursor<Value> {
  /** The latest value, after a round trip through JSON. */
  readonly value: Stored<Value>;
  /**
   * Records that the work before `value` is done. It does not wait for the network: the value is sent about once per second, and
   * when the run fails or is interrupted. Await it, which lets the worker extend its leases during a loop that does no I/O.
   * Later runs skip the iteration, so it must not add a follow-up or leave a step running.
   *
   * @throws `JobInterruptedError` if the worker is stopping; `JobAbortedError` if the job was cancelled or its lease is lost.
   */
  readonly advance: (value: Value) => Promise<void>;
}

/** A job that `waitForJobs` enqueues. Its queue, by default that of the waiting job, must be in the waiting job's shard. */
export type ChildJob<Jobs = AnyJobs> = NewJob<Jobs> & { queue?: string };

/** The jobs of a wait, or a function that builds them. The function cannot use steps, cursors, waits or follow-ups. */
export type ChildJobs<Child = ChildJob> = readonly Child[] | (() => readonly Child[] | PromiseLike<readonly Child[]>);

export interface ExternalOptions extends Pick<JobOptions, "contentType" | "tags" | "headers"> {
  /** Default: the queue of the running job. */
  queue?: string;
  type?: string;
  payload?: unknown;
  /**
   * How long after its creation the job dies if it has not been completed. With `Infinity`, only its queue's `expireAfterMs`
   * applies. Omitting this option has the same effect, but logs a warning.
   */
  timeoutMs?: number;
  /** The key by which the event's sender finds the job with `findJob`. Default: `ID:RUNS:NAME` of this job and step. */
  uniqueKey?: string;
  /** Lets several jobs wait for the event with this `uniqueKey`. By default, a job is dead if another's event holds the key. */
  shared?: boolean;
  /** How long the completed job is retained, and therefore how much later the wait may begin. Default: 14 days. */
  keepMs?: number;
}

/** How an awaited job ended. Its result is not checked against `Result`. */
export type JobOutcome<Result = unknown> =
  Success<Result> | { id: string; state: "dead" | "cancelled"; result?: undefined; reason?: string; error?: string };

export interface Success<Result = unknown> {
  id: string;
  state: "succeeded";
  result: Result;
}
