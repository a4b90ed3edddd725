import type { InputOf, JobId } from "./definitions.js";

/** The job types of a client that declares none: any type with any payload. */
export type AnyJobs = Record<string, any>;

export type JobState = "scheduled" | "blocked" | "ready" | "leased" | "succeeded" | "dead" | "cancelled";

/** The settings of a new job. A setting that is absent comes from the queue's defaults, and otherwise has the stated default. */
export interface JobOptions {
  /** The media type of a binary payload, which is a payload of type `Uint8Array`. */
  contentType?: string;
  /** From 0 to 9. Higher priorities run first. Default: 0. */
  priority?: number;
  /** The delay before the job can run. Mutually exclusive with `runAt`. */
  delayMs?: number;
  /** The earliest time at which the job can run. A string is in RFC 3339 format. */
  runAt?: Date | string;
  /** Allows only one job with this key in the queue. */
  unique?: {
    key: string;
    /** How long the job holds the key. `window` needs `windowMs`. Default: `finished`. */
    until?: "leased" | "finished" | "window";
    windowMs?: number;
    /**
     * What happens if another job holds the key. Default: `return`, which returns that job with `duplicate` set. With `replace`,
     * the latest version runs last: it updates a waiting job or, except with a window, runs after a running one.
     */
    onConflict?: "return" | "reject" | "replace";
    /** With `replace`, the job is due no later than this long after its creation or the end of its latest run. */
    maxDelayMs?: number;
  };
  /** Jobs in the same group run one at a time, in the order in which they became due. */
  group?: string;
  /** Default: 25. */
  maxAttempts?: number;
  /** The delay between attempts. Default: exponential from 5,000 to 3,600,000 ms, with a jitter of 0.2. */
  retry?: { backoff?: "exponential" | "linear" | "fixed"; baseMs?: number; maxMs?: number; jitter?: number };
  /** The job dies if it has not started this long after it became due. For an external job, this is the timeout. */
  expireAfterMs?: number;
  /** The maximum duration of one attempt. */
  timeoutMs?: number;
  /** How long a succeeded or cancelled job is retained. Default: one hour. */
  keepMs?: number;
  /** How long a dead job is retained. Default: until it is retried or deleted if it failed, and 14 days if it expired. */
  keepDeadMs?: number;
  /** Labels by which jobs can be filtered. */
  tags?: readonly string[];
  /** Metadata for the handler, up to 4 KiB in total. */
  headers?: Record<string, string>;
  /** Identifies the producer, such as `billing 3.2`. */
  source?: string;
  /** The named limits that must each have a free permit before the job starts. */
  limits?: readonly string[];
  /** The ids of jobs that must succeed first. `#name` refers to an earlier job with that `ref`. */
  dependsOn?: readonly string[];
  /** What happens to this job if a dependency dies or is cancelled. Default: `die`. */
  onDependencyFailure?: "die" | "run";
  /** The name by which later jobs of the same `enqueueMany` call, or later follow-ups of the same run, refer to this job. */
  ref?: string;
  /** Makes the job represent an event: no worker runs it, and it is blocked until `completeJob`. Excludes `dependsOn`. */
  external?: boolean;
  /** Stores a job that died elsewhere as a dead job with the given `error`. Needs the `admin` role. */
  state?: "dead";
  error?: string;
}

/** A job type with its payload, which is a JSON value or a `Uint8Array`. `Jobs` maps each job type to the type of its payload. */
export type JobContent<Jobs = AnyJobs> = string extends keyof Jobs
  ? { type?: string; payload?: InputOf<Jobs[keyof Jobs]> }
  : {
      [Type in keyof Jobs & string]: { type: Type } & (null extends InputOf<Jobs[Type]>
        ? { payload?: InputOf<Jobs[Type]> }
        : { payload: InputOf<Jobs[Type]> });
    }[keyof Jobs & string];

export type NewJob<Jobs = AnyJobs> = JobContent<Jobs> & JobOptions;

export interface EnqueuedJob<Result = unknown> {
  id: unknown extends Result ? string : JobId<Result>;
  state: JobState;
  /** Whether another job held the unique key. `id` is then the id of that job. */
  duplicate: boolean;
  /** Whether that job was updated because of `onConflict: "replace"`. */
  replaced: boolean;
}

/** A job as the cluster stores it. Times are RFC 3339 strings in UTC. */
export interface Job<Payload = unknown> {
  id: string;
  queue: string;
  type?: string;
  /** A JSON value, or a `Uint8Array` if the payload is binary. A job that was enqueued without a payload has `null`. */
  payload: Payload;
  contentType?: string;
  state: JobState;
  /** Why the job died, or why it is waiting. */
  reason?: "expired" | "attempts" | "nacked" | "dependency" | "predecessor" | "limit" | "external";
  /** The id of the earlier job with the same unique key that must finish before this one starts. */
  predecessor?: string;
  /** Whether the job is dead and its ordered group waits for it, because its queue has `onDead: "hold"`. */
  holdsGroup?: boolean;
  /** How many messages the job had not received when it succeeded. With any, it is retained like a dead job. */
  unreadMessages?: number;
  /** The named limit that holds the job back. */
  limit?: string;
  priority: number;
  /** The number of the current or last attempt, which is 0 before the first. */
  attempt: number;
  /** The number of `failures` at which the job dies. `attempt` can exceed it. */
  maxAttempts: number;
  /** The attempts that have failed since the job last finished a step or moved a cursor. */
  failures: number;
  /** How often the job has been rescheduled or retried after a successful run. */
  runs: number;
  version: number;
  createdAt: string;
  runAt: string;
  startedAt?: string;
  finishedAt?: string;
  result?: unknown;
  progress?: unknown;
  /** What earlier runs have stored for the next one, such as the results of their steps. */
  resumeState?: unknown;
  /** Whether the job waits for `completeJob` instead of a worker, and when it times out while it is waiting. */
  external?: boolean;
  expiresAt?: string;
  /** The name of the token that completed an external job. */
  completedBy?: string;
  /** The message for which the job waits until `runAt`. */
  awaitMessage?: { name: string; index: number };
  error?: string;
  cancelRequested?: boolean;
  /** The last ten attempts, oldest first. */
  attempts?: Attempt[];
  lease?: { worker?: string; fence: number; expiresAt: string };
  tags?: string[];
  headers?: Record<string, string>;
  /** The message attributes of a job that an SQS client sent. */
  attributes?: Record<string, unknown>;
  source?: string;
  group?: string;
  limits?: string[];
  uniqueKey?: string;
  /** The schedule that created the job, and the time of that run. */
  schedule?: string;
  scheduledFor?: string;
  /** The id of the job that enqueued this one as a follow-up or as its event. */
  parent?: string;
  /** How often the job has been given a different payload since it was first leased. */
  revision?: number;
  dependencies?: Dependency[];
  dependents?: string[];
  /** The original of a job that was moved or dead-lettered, and the copy of such a job. */
  origin?: { id: string; queue: string };
  movedTo?: { id: string; queue: string };
  /** Whether the payload, result, resume state and headers are omitted because the token may not read them. */
  payloadHidden?: boolean;
}

/** How an external job ends: it succeeds with an optional JSON result, or dies with an error that is not empty. */
export type Completion = { result?: unknown; error?: never } | { error: string; result?: never };

export interface Attempt {
  attempt: number;
  worker?: string;
  startedAt: string;
  endedAt?: string;
  outcome: "running" | "succeeded" | "failed" | "released" | "expired" | "rescheduled" | "cancelled";
  error?: string;
  /** The reason for the latest release, and the number of consecutive releases in this entry. */
  reason?: string;
  count?: number;
}

export interface Dependency {
  id: string;
  state?: JobState;
  /** Whether the dependent job is still waiting for this one. */
  open?: boolean;
  result?: unknown;
  /** Why a dead or cancelled dependency failed. */
  reason?: string;
  error?: string;
  /** Whether the result or the error did not fit into the response. `listDependencies` returns all of them. */
  resultOmitted?: boolean;
}

export interface JobLogs {
  /** The lines, oldest first. */
  logs: { attempt: number; at: string; level: string; message: string }[];
  /** The number of earlier lines that the job no longer holds. */
  dropped?: number;
}
