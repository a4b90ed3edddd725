import type { Schemas, TypesWithSchemas } from "./definitions.js";
import type { AnyJobs, JobState } from "./jobs.js";
import type { Middleware } from "./middleware.js";

/** The arguments of the client's constructor. The options are required if `Jobs` refers to schemas. */
export type ClientArguments<Jobs> = [TypesWithSchemas<Jobs>] extends [never]
  ? [options?: ClientOptions<NoInfer<Jobs>>]
  : [options: ClientOptions<NoInfer<Jobs>> & { schemas: unknown }];

export interface ClientOptions<Jobs = AnyJobs> {
  /** The addresses of the nodes, as a list or separated by commas. Default: `RAFTQUEUE_SERVER`, or `http://127.0.0.1:8001`. */
  servers?: string | readonly (string | URL)[];
  /** The access token. Default: `RAFTQUEUE_TOKEN`, or the content of the file that `RAFTQUEUE_TOKEN_FILE` names. */
  token?: string;
  /**
   * Sends the requests, for example through a proxy or with a private certificate authority. It must not retry them. Default:
   * `node:http` and `node:https` in Node.js, and the global `fetch` in other runtimes.
   */
  fetch?: (url: string, init: FetchInit) => Promise<FetchResponse>;
  /**
   * A fixed timeout for one attempt, in addition to any time that the request asks the server to wait. By default, the timeout is
   * 15,000, and grows up to 60,000 while requests are slow.
   */
  requestTimeoutMs?: number;
  /** How long a call is retried after its first failure. Every server is tried at least once. Default: 5,000. */
  retryForMs?: number;
  /** Runs around every enqueue of this client, and around every handler of its workers. */
  middleware?: readonly Middleware[];
  /**
   * The Standard Schemas that validate payloads, by job type. An invalid payload is not enqueued, and makes its job dead if a
   * worker receives it. Both cause an `InvalidPayloadError`.
   */
  schemas?: Schemas<Jobs>;
}

/** The options that the client passes to `fetch`. */
export interface FetchInit {
  method: string;
  headers: Record<string, string>;
  body?: string;
  redirect: "manual";
  signal: AbortSignal;
}

/** What the client reads of a response. Only `watch` needs the headers and the body, which must be an async iterable. */
export interface FetchResponse {
  status: number;
  text(): Promise<string>;
  headers?: { get(name: string): string | null };
  body?: unknown;
}

export interface CallOptions {
  /** Makes the call reject with the signal's reason. A write that was already sent may still be applied. */
  signal?: AbortSignal;
}

export interface WriteOptions extends CallOptions {
  /**
   * 1 to 128 printable ASCII characters. Repeating the call with the same key and arguments, even from another process, returns
   * the first outcome for as long as the cluster retains the key (an hour, or five minutes when it is busy).
   * Default: a random key.
   */
  idempotencyKey?: string;
}

export interface SendOptions extends WriteOptions {
  /** Identifies the message, such as by a webhook's event id. Of a job's messages with the same key, only the first is stored. */
  key?: string;
}

export interface ClearResumeStateOptions extends WriteOptions {
  /** Replaces the job's payload in the same request. It passes through neither middleware nor the job type's schema. */
  payload?: unknown;
  /** Required with a different payload if the job has messages. With `keep`, its handler receives them again. */
  messages?: "keep" | "delete";
}

export interface EnqueueOptions extends WriteOptions {
  /** How long to wait for room in a full queue that has `onFull: "wait"`. Default: 10,000. */
  waitMs?: number;
}

/** Selects the jobs that match all of the given fields. */
export interface JobFilter {
  queue?: string;
  /** One state, or any of several. */
  state?: JobState | readonly JobState[];
  type?: string;
  /** One tag, or all of several. */
  tag?: string | readonly string[];
  group?: string;
  uniqueKey?: string;
  /** The id of the job that created the jobs as its follow-ups, children or events. */
  parent?: string;
  /** The id of a job. Selects that job, the children of its waits at any depth, and the events that they created. */
  tree?: string;
  /** A string is in RFC 3339 format. */
  createdAfter?: Date | string;
  createdBefore?: Date | string;
  /** Select dead and retrying jobs by the time of their last failure. A bulk change needs cluster version 5. */
  failedAfter?: Date | string;
  failedBefore?: Date | string;
  /** The schedule that created the jobs. A bulk change needs cluster version 5. */
  schedule?: string;
  /** One job's id, or any of up to 100. */
  id?: string | readonly string[];
  /** The worker of the current or latest attempt. */
  worker?: string;
  /** Text in the payload. The case of ASCII letters is ignored. */
  payloadContains?: string;
  /** Text in the current error. The case of ASCII letters is ignored. */
  errorContains?: string;
  /** The named limit of which the job holds a permit. */
  holdsLimit?: string;
  /** Whether the job waits for another attempt after a failure. */
  retrying?: boolean;
  /** Selects the dead jobs that their groups wait for. */
  holdsGroup?: true;
  /** Selects the jobs that have succeeded with unread messages. */
  unreadMessages?: true;
  /**
   * `oldest` (the default) or `newest` by the time of the enqueue, or each `state`'s own order, such as ready jobs by priority
   * and dead jobs with the most recent first. That is the fastest, but does not accept `tree`.
   */
  order?: "oldest" | "newest" | "state";
}

/**
 * A `retry` selects only dead jobs, unless the filter's `state`, `id` or `retrying` asks for others. `return` moves dead letters
 * back to the queues in which they died.
 */
export type BulkAction = "cancel" | "retry" | "delete" | "move" | "return";

export interface CountOptions extends CallOptions {
  /** Counts only the jobs that `changeJobs` would select with this action. */
  action?: BulkAction;
}

export interface JobCount {
  count: number;
  /** The cluster time of the count, in RFC 3339 format. */
  countedAt: string;
}

export interface ChangeJobsOptions extends WriteOptions {
  /** The destination queue of a move. */
  to?: string;
  /** Must be true if the filter is empty. */
  all?: boolean;
  /** From `countJobs`. Leaves out the jobs that were created later and, from cluster version 5, those that have failed since. */
  countedAt?: string;
}

export interface WaitOptions extends CallOptions {
  /** How long to wait for the job to finish. Default: no limit. */
  timeoutMs?: number;
}

type FinishedState = "succeeded" | "dead" | "cancelled";

type FinishedField = "holdsGroup" | "unreadMessages";

/** Limits a bulk operation to the jobs that match all of the given fields. */
export type BulkFilter = Omit<JobFilter, "queue" | "state" | "holdsLimit" | "retrying" | "order" | "tree" | FinishedField>;

/** Selects the finished jobs that match all of the given fields. */
export interface DeletionFilter extends BulkFilter, Pick<JobFilter, FinishedField> {
  state?: FinishedState | readonly FinishedState[];
}

/** The numbers of jobs that a bulk operation has matched, has changed, and could not change. */
export interface Operation {
  matched: number;
  changed: number;
  skipped: number;
  /** The skipped jobs by reason, such as `uniqueConflict`. Absent if there are none, and below cluster version 5. */
  skippedBy?: Record<string, number>;
}

export interface WatchOptions extends CallOptions {
  /** The id of the event after which the stream starts. By default, it starts with the first iteration. */
  after?: string;
}

/**
 * A change of the state of the job with the id `job`, or a gap in which events may have been missed. `from` is absent for a new
 * job, and `to` for a job that was deleted before it finished.
 */
export type JobEvent =
  | { id: string; isGap: false; job: string; queue: string; from?: JobState; to?: JobState; at: string }
  | { id: string; isGap: true; from?: undefined; to?: undefined };
