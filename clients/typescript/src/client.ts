import { detached } from "./async-context.js";
import { backoffMs, sleep, withTimeout } from "./async.js";
import { Enqueuer, toEnqueuedJob } from "./enqueuer.js";
import { JobCancelledError, JobDeadError, RequestError, RequestFailedError, WaitTimeoutError } from "./errors.js";
import { watchEvents } from "./http/events.js";
import { internals } from "./internals.js";
import { Pipeline } from "./middleware.js";
import { decodeSchedule, encodeChangedSchedule, encodeSchedule, schedulePath, scheduleWrite } from "./schedules.js";
import { requireAtLeast } from "./settings.js";
import { Transport, type ApiRequest } from "./transport.js";
import type {
  BulkAction,
  BulkFilter,
  CallOptions,
  ChangeJobsOptions,
  ClearResumeStateOptions,
  ClientArguments,
  ClientOptions,
  CountOptions,
  DeletionFilter,
  EnqueueOptions,
  JobCount,
  JobEvent,
  JobFilter,
  Operation,
  WaitOptions,
  WatchOptions,
  WriteOptions,
  SendOptions,
} from "./types/client.js";
import type { JobId, ResultOf } from "./types/definitions.js";
import type { AnyJobs, Completion, Dependency, EnqueuedJob, Job, JobLogs, NewJob } from "./types/jobs.js";
import type { Recipient, SentMessage } from "./types/messages.js";
import type { Middleware } from "./types/middleware.js";
import type { Limit, LimitSettings, Queue, QueueChanges, QueueSettings } from "./types/queues.js";
import type {
  Backfill,
  BackfillOptions,
  ListSchedulesOptions,
  NewSchedule,
  PutScheduleOptions,
  Schedule,
  ScheduleChanges,
  ScheduleWriteOptions,
} from "./types/schedules.js";
import type { WorkerOptions } from "./types/worker-options.js";
import type { StuckJob } from "./types/worker.js";
import { Validator } from "./validator.js";
import { copyValue } from "./values.js";
import { decodePayload, encodeNextRun, encodeQuery, encodeSettings, requireFinite, segment } from "./wire.js";
import { stuckJobsOf } from "./worker/stuck.js";
import { Worker } from "./worker/worker.js";

/** Below the default timeouts of common proxies. */
const POLL_MS = 10_000;
const OUTAGE_PAUSE_MS = 250;
const NOT_FOUND_CODES = ["job_not_found", "queue_not_found", "schedule_not_found"];
const FINISHED_STATES = ["succeeded", "dead", "cancelled"];
const DEATH_REASONS = ["expired", "attempts", "nacked", "external"];

/** How long the response to the last poll of `waitForResult` may take after the timeout. */
const LAST_RESPONSE_MS = 1_000;

/**
 * A client of a RaftQueue cluster. Create one per process; it does not need to be closed. `Jobs` maps each job type to the type
 * of its payload, to the type of its schema, or to a `JobType`, which also declares its result.
 *
 * Calls fail over between the nodes. A call that does not succeed rejects with `RequestFailedError` if nothing was applied, and
 * with `OutcomeUnknownError` otherwise.
 */
export class RaftQueue<Jobs extends object = AnyJobs> {
  readonly #transport: Transport;
  readonly #fetch: ClientOptions["fetch"];
  readonly #enqueuer: Enqueuer;
  readonly #middleware: readonly Middleware[];
  readonly #validator: Validator;

  constructor(...args: ClientArguments<Jobs>) {
    const options = (args[0] ?? {}) as ClientOptions;
    this.#transport = new Transport(options);
    this.#fetch = options.fetch;
    this.#middleware = [...(options.middleware ?? [])];
    this.#validator = new Validator(options.schemas);
    const pipeline = new Pipeline([...this.#middleware, ...this.#validator.middleware()]);
    this.#enqueuer = new Enqueuer(this.#transport, pipeline);
    internals.set(this, { transport: this.#transport, pipeline, workerPipeline: (worker) => this.#workerPipeline(worker) });
  }

  /**
   * Enqueues a job, and creates the queue if necessary. Concurrent calls share requests, but succeed or fail independently. A
   * call with an `idempotencyKey` or `waitMs` gets its own request.
   */
  enqueue<Type extends keyof Jobs = keyof Jobs>(
    queue: string,
    job: NewJob<Jobs> & { type?: Type },
    options: EnqueueOptions = {},
  ): Promise<EnqueuedJob<ResultOf<Jobs[Type]>>> {
    return this.#enqueuer.one(queue, job, options) as Promise<EnqueuedJob<any>>;
  }

  /** Enqueues up to 1,000 jobs or 8 MiB atomically: all of them or none. The results are in the order of the jobs. */
  enqueueMany<Type extends keyof Jobs = keyof Jobs>(
    queue: string,
    jobs: readonly (NewJob<Jobs> & { type?: Type })[],
    options: EnqueueOptions = {},
  ): Promise<EnqueuedJob<ResultOf<Jobs[Type]>>[]> {
    return this.#enqueuer.many(queue, jobs, options) as Promise<EnqueuedJob<any>[]>;
  }

  /** Returns a job, or `undefined` if it does not exist. */
  async getJob(id: string, { signal }: CallOptions = {}): Promise<Job | undefined> {
    const job = await this.#find<Job>({ method: "GET", path: jobPath(id), signal });
    return job && decodePayload(job);
  }

  /** Returns the newest job in the queue that has this unique key, even if it has finished, or `undefined` if there is none. */
  async findJob(queue: string, uniqueKey: string, { signal }: CallOptions = {}): Promise<Job | undefined> {
    // A missing key must not select an arbitrary job.
    if (typeof uniqueKey !== "string" || uniqueKey === "") throw new TypeError("uniqueKey must be a string that is not empty.");
    const query = { queue, uniqueKey, order: "newest", limit: "1" };
    for await (const job of this.#list<Job>("v1/jobs", "jobs", signal, query)) return decodePayload(job);
    return undefined;
  }

  /** Lists the jobs that match the filter, and fetches them in pages. A job that matches throughout is listed exactly once. */
  async *listJobs(filter: JobFilter = {}, { signal }: CallOptions = {}): AsyncGenerator<Job, void> {
    for await (const job of this.#list<Job>("v1/jobs", "jobs", signal, filter)) yield decodePayload(job);
  }

  /** Counts the jobs that match a filter. */
  async countJobs(filter: Omit<JobFilter, "order"> = {}, { action, signal }: CountOptions = {}): Promise<JobCount> {
    let cursor: string | undefined;
    for (let count = 0; ;) {
      const path = `v1/jobs/count?${encodeQuery({ ...filter, action, cursor })}`;
      const page = await this.#transport.send<JobCount & { next?: string }>({ method: "GET", path, signal });
      count += page.count;
      if (!page.next) return { count, countedAt: page.countedAt };
      cursor = page.next;
    }
  }

  /** Starts to cancel, retry, delete or move the jobs that match a filter, and returns the id of that operation. */
  async changeJobs(
    action: BulkAction,
    filter: Omit<JobFilter, "order" | "holdsLimit">,
    { to, all, countedAt, ...options }: ChangeJobsOptions = {},
  ): Promise<{ operation: string }> {
    return this.#post("v1/jobs/bulk", options, JSON.stringify({ action, filter: bulkConditions(filter), to, all, countedAt }));
  }

  /**
   * Runs a dead, cancelled or succeeded job again with all of its attempts, and returns it. The jobs that ended because of it are
   * retried too.
   *
   * @throws `RequestFailedError` with the code `job_not_found`, or `wrong_state` if the job is not in such a state. A succeeded
   * job that has messages needs `messages`: with `"keep"`, its handler receives them again.
   */
  async retryJob(id: string, { messages, ...options }: WriteOptions & { messages?: "keep" | "delete" } = {}): Promise<Job> {
    return decodePayload(await this.#post<Job>(`${jobPath(id)}/retry`, options, JSON.stringify({ messages })));
  }

  /**
   * Reports the event that an external job waits for, and returns the job. The same call can be repeated.
   *
   * @throws `RequestFailedError` with the code `job_not_found`, or `wrong_state` if the job is not external or has ended in
   * another way, such as by its timeout.
   */
  async completeJob(id: string, completion: Completion = {}, { signal }: CallOptions = {}): Promise<Job> {
    const body = JSON.stringify({ ...completion, result: copyValue(completion.result, "result") });
    return decodePayload(await this.#transport.send<Job>({ method: "POST", path: `${jobPath(id)}/complete`, body, signal }));
  }

  /**
   * Stores a message for a job's handler to `receive`, now or later. The call does not wait for the handler.
   *
   * @throws `RequestFailedError` with the code `job_not_found`, `wrong_state` if the job has succeeded or was cancelled, or
   * `payload_too_large` if it would hold more than 1,000 messages or 4 MiB.
   */
  async send<Payload>(to: Recipient, name: string, payload?: Payload, options: SendOptions = {}): Promise<SentMessage> {
    const [path, uniqueKey] = typeof to === "string" ? [jobPath(to)] : [queuePath(to.queue), to.uniqueKey];
    const body = JSON.stringify({ name, payload: copyValue(payload, "payload"), key: options.key, uniqueKey });
    const { job, index, duplicate = false } = await this.#post<SentMessage>(`${path}/messages`, options, body);
    return { job, index, duplicate };
  }

  /**
   * Discards a job's finished steps, cursors and waits, so that its next run starts over, and returns the job.
   *
   * @throws `RequestFailedError` with the code `job_not_found`, or `wrong_state` if the job is running.
   */
  async clearResumeState(id: string, options: ClearResumeStateOptions = {}): Promise<Job> {
    const { payload, messages, idempotencyKey = crypto.randomUUID(), signal } = options;
    const body = JSON.stringify({ ...encodeNextRun({ payload }), messages, resumeState: null });
    return decodePayload(await this.#transport.send<Job>({ method: "PATCH", path: jobPath(id), body, idempotencyKey, signal }));
  }

  /**
   * Cancels a job and returns it, or `undefined` if it does not exist. A running job stays `leased`, with `cancelRequested` set,
   * until its handler ends. The call fails with the code `wrong_state` if the job has succeeded, or is dead and holds no group.
   *
   * With `force`, a running job is cancelled immediately, which frees its permits, its group and its unique key.
   */
  async cancelJob(id: string, { force, signal }: CallOptions & { force?: boolean } = {}): Promise<Job | undefined> {
    const job = await this.#find<Job>({ method: "DELETE", path: jobPath(id) + (force ? "?force=true" : ""), signal });
    return job && decodePayload(job);
  }

  /**
   * Starts to cancel a job, the children of its waits at any depth, and their events, and returns the id of that operation. Once
   * `waitForOperation` has returned, none of them is leased again. Follow-up jobs and shared events are not affected.
   *
   * @throws `RequestFailedError` with the code `job_not_found`.
   */
  async cancelTree(id: string, options: WriteOptions = {}): Promise<{ operation: string }> {
    return this.#post("v1/jobs/bulk", options, JSON.stringify({ action: "cancel", filter: { tree: id } }));
  }

  /** Returns a job's log, or `undefined` if the job does not exist. */
  async getJobLogs(id: string, { signal }: CallOptions = {}): Promise<JobLogs | undefined> {
    return this.#find({ method: "GET", path: `${jobPath(id)}/logs`, signal });
  }

  /** Lists a job's dependencies with all their results, including those that did not fit into `job.dependencies`. */
  async *listDependencies(id: string, { signal }: CallOptions = {}): AsyncGenerator<Dependency, void> {
    yield* this.#list<Dependency>(`${jobPath(id)}/dependencies`, "dependencies", signal);
  }

  /**
   * Waits until a job has succeeded and returns its result. `Result` is inferred from an id that `enqueue` returned, and is not
   * checked at run time.
   *
   * @throws `JobDeadError`, `JobCancelledError` or `WaitTimeoutError`; `RequestFailedError` if the job does not exist
   * (`job_not_found`), the token may not read its result (`forbidden`), or an outage lasts until the timeout.
   */
  async waitForResult<Result = unknown>(id: JobId<Result>, { timeoutMs = Infinity, signal }: WaitOptions = {}): Promise<Result> {
    const deadline = performance.now() + requireAtLeast("timeoutMs", timeoutMs, 0);
    const job = await withTimeout(timeoutMs + LAST_RESPONSE_MS, signal, (limited) =>
      this.#pollUntilFinished(id, deadline, limited).catch((error) => {
        if (!limited.aborted || signal?.aborted) throw error;
      }),
    );
    if (!job) throw new WaitTimeoutError(id, timeoutMs);
    if (hasDied(job)) throw new JobDeadError(job);
    if (job.state === "cancelled") throw new JobCancelledError(job);
    if (!job.payloadHidden) return job.result as Result;
    throw new RequestFailedError(`Job ${id} succeeded, but the token may not read its result.`, { code: "forbidden", jobId: id });
  }

  /** Creates or replaces a recurring schedule. If its timing is unchanged, so are its next runs. */
  async putSchedule(name: string, schedule: NewSchedule<Jobs>, options: PutScheduleOptions = {}): Promise<Schedule> {
    const body = encodeSchedule({ ...schedule, job: schedule.job && (await this.#validator.check(schedule.job)) });
    return decodeSchedule(await this.#transport.send(scheduleWrite("PUT", schedulePath(name), options, body)));
  }

  /**
   * Changes the settings, queue or payload of a schedule that was read, and keeps the rest. Needs cluster version 5.
   *
   * @throws `RequestFailedError` with the code `version_mismatch` if the schedule has been changed or deleted since it was read,
   * or `forbidden` if its payload was hidden from the token.
   */
  async updateSchedule(schedule: Schedule, changes: ScheduleChanges, options: WriteOptions = {}): Promise<Schedule> {
    const body = encodeChangedSchedule(schedule, changes);
    const request = scheduleWrite("PUT", schedulePath(schedule.name), { ifMatch: schedule.etag, ...options }, body);
    return decodeSchedule(await this.#transport.send(request));
  }

  /** Returns a schedule, or `undefined` if it does not exist. */
  async getSchedule(name: string, { signal }: CallOptions = {}): Promise<Schedule | undefined> {
    const schedule = await this.#find<Schedule>({ method: "GET", path: schedulePath(name), signal });
    return schedule && decodeSchedule(schedule);
  }

  /** Lists the schedules that match the options, ordered by name, and fetches them in pages. */
  async *listSchedules({ prefix, queue, signal }: ListSchedulesOptions = {}): AsyncGenerator<Schedule, void> {
    const schedules = this.#list<Schedule>("v1/schedules", "schedules", signal, { prefix, queue });
    for await (const schedule of schedules) yield decodeSchedule(schedule);
  }

  /**
   * Deletes a schedule if it exists, but not the jobs that it has created. With `ifMatch`, a missing schedule fails the call with
   * the code `schedule_not_found`.
   */
  async deleteSchedule(name: string, options: ScheduleWriteOptions = {}): Promise<void> {
    const request = scheduleWrite("DELETE", schedulePath(name), options);
    await (request.condition ? this.#transport.send(request) : this.#find(request));
  }

  /** Pauses a schedule. The runs that are due before it is resumed are skipped. */
  async pauseSchedule(name: string, options: ScheduleWriteOptions = {}): Promise<Schedule> {
    return decodeSchedule(await this.#postToSchedule(name, "pause", options));
  }

  async resumeSchedule(name: string, options: ScheduleWriteOptions = {}): Promise<Schedule> {
    return decodeSchedule(await this.#postToSchedule(name, "resume", options));
  }

  /** Enqueues a schedule's job now, even if the schedule is paused. */
  async runSchedule(name: string, options: ScheduleWriteOptions = {}): Promise<EnqueuedJob> {
    return toEnqueuedJob(await this.#postToSchedule(name, "run", options));
  }

  /**
   * Enqueues a job for each of a schedule's times in a past period, including those that have already run. It enqueues all of
   * them or none, and at most 1,000. It ignores `overlap` and a pause, and needs cluster version 5.
   */
  async backfillSchedule(name: string, { from, to, dryRun, ...options }: BackfillOptions): Promise<Backfill> {
    requireFinite({ from, to });
    return this.#postToSchedule(name, "backfill", options, JSON.stringify({ from, to, dryRun }));
  }

  /** Returns a queue with its settings and counts, or `undefined` if it does not exist. */
  async getQueue(name: string, { signal }: CallOptions = {}): Promise<Queue | undefined> {
    return this.#find({ method: "GET", path: queuePath(name), signal });
  }

  /** Lists all queues, ordered by name. */
  async *listQueues({ signal }: CallOptions = {}): AsyncGenerator<Queue, void> {
    yield* this.#list<Queue>("v1/queues", "queues", signal);
  }

  /** Replaces all settings of a queue, and creates it if necessary. An absent setting is reset to its default. */
  async putQueue(name: string, settings: QueueSettings, { signal }: CallOptions = {}): Promise<Queue> {
    return this.#transport.send({ method: "PUT", path: queuePath(name), body: encodeSettings(settings), signal });
  }

  /** Changes only the given settings of a queue, and creates it if necessary. `null` resets a setting to its default. */
  async updateQueue(name: string, changes: QueueChanges, { signal }: CallOptions = {}): Promise<Queue> {
    return this.#transport.send({ method: "PATCH", path: queuePath(name), body: encodeSettings(changes), signal });
  }

  /**
   * Deletes a queue with its settings and jobs, if it exists.
   *
   * @throws `RequestFailedError` with the code `wrong_state` if the queue has unfinished jobs and `force` is not set.
   */
  async deleteQueue(name: string, { force, signal }: CallOptions & { force?: boolean } = {}): Promise<void> {
    await this.#find({ method: "DELETE", path: queuePath(name) + (force ? "?force=true" : ""), signal });
  }

  /** Keeps a queue's jobs from starting, and creates the queue if necessary. Running jobs and enqueues are not affected. */
  async pauseQueue(name: string, options: WriteOptions = {}): Promise<Queue> {
    return this.#post(`${queuePath(name)}/pause`, options);
  }

  /**
   * Lets a paused queue's jobs start again.
   *
   * @throws `RequestFailedError` with the code `queue_not_found`.
   */
  async resumeQueue(name: string, options: WriteOptions = {}): Promise<Queue> {
    return this.#post(`${queuePath(name)}/resume`, options);
  }

  /**
   * Starts to retry all dead jobs of a queue, and returns the id of that operation, which continues in the background. It does
   * not affect the jobs that have moved to a dead letter queue.
   *
   * @throws `RequestFailedError` with the code `queue_not_found`.
   */
  async redriveQueue(name: string, options: WriteOptions = {}): Promise<{ operation: string }> {
    return this.#post(`${queuePath(name)}/redrive`, options);
  }

  /**
   * Starts to end the backoff of a queue's jobs that match the filter, and returns the id of that operation. The jobs keep their
   * failures. Jobs that wait for their own delay or a sleep are not affected.
   */
  async retryNow(queue: string, filter: BulkFilter = {}, options: WriteOptions = {}): Promise<{ operation: string }> {
    const conditions = { ...bulkConditions(filter, { queue }), retrying: true };
    return this.#post("v1/jobs/bulk", options, JSON.stringify({ action: "retry", filter: conditions }));
  }

  /** Starts to delete all jobs of a queue that are not running, and returns the id of that operation. The settings are kept. */
  async purgeQueue(name: string, options: WriteOptions = {}): Promise<{ operation: string }> {
    return this.#post(`${queuePath(name)}/purge`, options);
  }

  /** Starts to delete the finished jobs of a queue that match the filter, and returns the id of that operation. */
  async deleteJobs(queue: string, filter: DeletionFilter = {}, options: WriteOptions = {}): Promise<{ operation: string }> {
    const conditions = bulkConditions(filter, { queue });
    if (![filter.state ?? []].flat().every((state) => FINISHED_STATES.includes(state))) {
      throw new TypeError("Only finished jobs can be deleted. Cancel the others first, or purge the queue.");
    }
    return this.#post("v1/jobs/bulk", options, JSON.stringify({ action: "delete", filter: conditions }));
  }

  /** Waits until a bulk operation, such as a purge, is done. */
  async waitForOperation(id: string, { signal }: CallOptions = {}): Promise<Operation> {
    const path = `v1/operations/${segment(id)}`;
    for (let round = 0; ; round++) {
      const { state, ...counts } = await this.#transport.send<Operation & { state: string }>({ method: "GET", path, signal });
      if (state === "done") return counts;
      await sleep(backoffMs(round, 50, 2_000), signal);
    }
  }

  /**
   * Streams the state changes of the jobs in one queue or in all. If a node fails, the stream resumes on another.
   *
   * @throws `RequestFailedError` if no node responds within `retryForMs`.
   */
  watch(queue?: string, options: WatchOptions = {}): AsyncGenerator<JobEvent, void> {
    return watchEvents(this.#transport, this.#fetch, queue, options);
  }

  /** Creates or replaces a named limit. A name that ends in `*` applies separately to each name with that prefix. */
  async putLimit(name: string, settings: LimitSettings, { signal }: CallOptions = {}): Promise<Limit> {
    return this.#transport.send({ method: "PUT", path: limitPath(name), body: encodeSettings(settings), signal });
  }

  /** Returns the limit with exactly this name, or `undefined` if it does not exist. */
  async getLimit(name: string, { signal }: CallOptions = {}): Promise<Limit | undefined> {
    return this.#find({ method: "GET", path: limitPath(name), signal }, ["not_found"]);
  }

  /** Lists all named limits, ordered by name. */
  async *listLimits({ signal }: CallOptions = {}): AsyncGenerator<Limit, void> {
    yield* this.#list<Limit>("v1/limits", "limits", signal);
  }

  /** Deletes a named limit if it exists. The name then no longer limits the jobs that refer to it. */
  async deleteLimit(name: string, { signal }: CallOptions = {}): Promise<void> {
    await this.#find({ method: "DELETE", path: limitPath(name), signal }, ["not_found"]);
  }

  /**
   * Runs a worker. The promise resolves after a graceful shutdown, which SIGTERM, SIGINT or `options.signal` starts. The worker
   * outlasts outages of the cluster, but rejects with a `RequestError` if the cluster refuses it, for example because its token
   * was revoked (`unauthorized`) or lacks a role or queue (`forbidden`).
   */
  async work(options: WorkerOptions<Jobs>): Promise<void> {
    const pipeline = this.#workerPipeline(options as WorkerOptions);
    await detached(() => new Worker(this as RaftQueue<any>, this.#transport, pipeline, options as WorkerOptions).run());
  }

  /** The jobs of this client's workers whose handlers ignore their aborted signals. A liveness check should fail on any. */
  get stuckJobs(): StuckJob[] {
    return stuckJobsOf(this);
  }

  #workerPipeline({ handlers, middleware = [], schemas }: WorkerOptions & { schemas?: unknown }): Pipeline {
    if (schemas !== undefined) throw new TypeError("schemas is an option of the client. Pass it to new RaftQueue.");
    const defaultType = handlers?.["*"] ? undefined : Object.keys(handlers ?? {})[0];
    return new Pipeline([...this.#middleware, ...middleware, ...this.#validator.middleware(defaultType)]);
  }

  /** Returns `undefined` if the job is unfinished at the deadline. */
  async #pollUntilFinished(id: string, deadline: number, signal: AbortSignal): Promise<Job | undefined> {
    for (;;) {
      const waitMs = Math.max(0, Math.min(POLL_MS, Math.ceil(deadline - performance.now())));
      try {
        const job = await this.#transport.send<Job>({ method: "GET", path: `${jobPath(id)}?waitMs=${waitMs}`, waitMs, signal });
        if (FINISHED_STATES.includes(job.state)) return decodePayload(job);
        if (performance.now() >= deadline) return undefined;
      } catch (error) {
        const isOutage = error instanceof RequestError && (!error.status || (error.status >= 500 && error.status !== 501));
        if (!isOutage || performance.now() + OUTAGE_PAUSE_MS >= deadline) throw error;
        await sleep(OUTAGE_PAUSE_MS, signal);
      }
    }
  }

  #post<T>(path: string, { idempotencyKey = crypto.randomUUID(), signal }: WriteOptions, body = "{}"): Promise<T> {
    return this.#transport.send({ method: "POST", path, body, idempotencyKey, signal });
  }

  #postToSchedule<T>(name: string, action: string, options: ScheduleWriteOptions, body = "{}"): Promise<T> {
    return this.#transport.send(scheduleWrite("POST", `${schedulePath(name)}/${action}`, options, body));
  }

  async #find<T>(request: ApiRequest, codes = NOT_FOUND_CODES): Promise<T | undefined> {
    try {
      return await this.#transport.send<T>(request);
    } catch (error) {
      if (error instanceof RequestError && codes.includes(error.code)) return undefined;
      throw error;
    }
  }

  async *#list<T>(path: string, field: string, signal: AbortSignal | undefined, parameters = {}): AsyncGenerator<T, void> {
    let cursor: string | undefined;
    do {
      const query = encodeQuery({ ...parameters, cursor });
      const page = await this.#transport.send<Record<string, T[]> & { next?: string }>({
        method: "GET",
        path: query ? `${path}?${query}` : path,
        signal,
      });
      yield* page[field]!;
      cursor = page.next;
    } while (cursor);
  }
}

const jobPath = (id: string) => `v1/jobs/${segment(id)}`;
const limitPath = (name: string) => `v1/limits/${segment(name)}`;
const queuePath = (name: string) => `v1/queues/${segment(name)}`;

/** A job that went to a dead letter queue is `cancelled` in its own queue, but keeps the reason for its death. */
function hasDied(job: Job): boolean {
  return job.state === "dead" || (job.state === "cancelled" && DEATH_REASONS.includes(job.reason ?? ""));
}

function bulkConditions(filter: object, scope: { queue?: string } = {}): object {
  if (Object.prototype.toString.call(filter) !== "[object Object]") throw new TypeError("The filter must be a plain object.");
  const conditions = { ...filter, ...scope };
  // A value that is missing by accident must not widen the operation.
  requireFinite(conditions);
  for (const [name, value] of Object.entries(conditions)) {
    if (value === undefined || value === null) throw new TypeError(`${name} must not be ${value}.`);
  }
  return conditions;
}
