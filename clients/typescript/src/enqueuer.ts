import { Batcher } from "./batcher.js";
import { RequestFailedError } from "./errors.js";
import type { Pipeline } from "./middleware.js";
import { isRequestScoped } from "./settings.js";
import { isRejection, type Transport } from "./transport.js";
import type { EnqueueOptions } from "./types/client.js";
import type { EnqueuedJob, JobOptions } from "./types/jobs.js";
import type { EnqueueContext } from "./types/middleware.js";
import { checkValue } from "./values.js";
import { encodeJob, segment } from "./wire.js";

/** How long the server waits by default for room in a full queue that has `onFull: "wait"`. */
const DEFAULT_WAIT_MS = 10_000;

/** A full queue or quota still accepts the jobs that fit, and duplicates of unique jobs. */
const FULL_CODES = ["queue_full", "quota_exceeded"];

type UntypedJob = JobOptions & { payload?: unknown };

export interface SendOptions extends EnqueueOptions, Pick<EnqueueContext, "traceparent"> {
  isShared?: boolean;
  /** Receives the whole response, which for a single job is that job. It requires `idempotencyKey`, which prevents batching. */
  onResponse?: (job: EnqueuedJob & { external?: boolean; parent?: string }) => void;
}

/** Sends new jobs, and batches concurrent calls for the same queue. */
export class Enqueuer {
  readonly #transport: Transport;
  readonly #pipeline: Pipeline;
  readonly #batchers = new Map<string, Batcher<EnqueuedJob>>();

  constructor(transport: Transport, pipeline: Pipeline) {
    this.#transport = transport;
    this.#pipeline = pipeline;
  }

  one(queue: string, job: UntypedJob, options: EnqueueOptions): Promise<EnqueuedJob> {
    if (!this.#pipeline.wrapsEnqueues) return this.#sendOne(queue, job, options);
    return this.#intercept("enqueue", queue, [job], options).then((results) => results[0]!);
  }

  async many(queue: string, jobs: readonly UntypedJob[], options: EnqueueOptions): Promise<EnqueuedJob[]> {
    if (jobs.length === 0) return [];
    if (!this.#pipeline.wrapsEnqueues) return this.#sendMany(queue, jobs, options);
    return this.#intercept("enqueueMany", queue, jobs, options);
  }

  async #intercept(method: EnqueueContext["method"], queue: string, jobs: readonly UntypedJob[], options: EnqueueOptions) {
    jobs.forEach(requireJob);
    const context: EnqueueContext = { method, idempotencyKey: options.idempotencyKey };
    return this.#pipeline.enqueue(queue, jobs, context, async (changed) => {
      const traced = { ...options, traceparent: context.traceparent };
      return method === "enqueue" ? [await this.#sendOne(queue, changed[0]!, traced)] : this.#sendMany(queue, changed, traced);
    });
  }

  async #sendOne(queue: string, job: UntypedJob, options: SendOptions): Promise<EnqueuedJob> {
    const item = serialize(job);
    // A ref is scoped to its request. In a shared request, it could link the jobs of unrelated callers.
    const usesRefs = job.ref !== undefined || job.dependsOn?.some((id) => id.startsWith("#"));
    const hasOwnOptions =
      options.idempotencyKey !== undefined || options.waitMs !== undefined || options.traceparent !== undefined;
    if (usesRefs || hasOwnOptions || isRequestScoped) {
      return (await this.#post(queue, item, options))[0]!;
    }
    return this.#batcher(queue).add(item, options.signal);
  }

  #sendMany(queue: string, jobs: readonly UntypedJob[], options: SendOptions): Promise<EnqueuedJob[]> {
    return this.#post(queue, batchOf(jobs.map(serialize)), options);
  }

  #batcher(queue: string): Batcher<EnqueuedJob> {
    let batcher = this.#batchers.get(queue);
    if (batcher) return batcher;
    batcher = new Batcher({
      send: (items, signal, elapsedMs) => {
        // The parts of a rejected batch wait for room in a full queue only for the rest of the default time.
        const waitMs = elapsedMs === undefined ? undefined : Math.max(0, Math.round(DEFAULT_WAIT_MS - elapsedMs));
        const isShared = items.length > 1 || elapsedMs !== undefined;
        return this.#post(queue, items.length === 1 ? items[0]! : batchOf(items), { signal, waitMs, isShared });
      },
      // A batch that may have been applied is never split, because its parts would have new idempotency keys.
      canSplit: (error) =>
        error instanceof RequestFailedError && (FULL_CODES.includes(error.code) || (error.status !== 401 && isRejection(error))),
      onIdle: () => this.#batchers.delete(queue),
    });
    this.#batchers.set(queue, batcher);
    return batcher;
  }

  async #post(queue: string, body: string, options: SendOptions): Promise<EnqueuedJob[]> {
    const { idempotencyKey, traceparent, isShared, waitMs, signal } = options;
    const path = `v1/queues/${segment(queue)}/jobs`;
    const response = await this.#transport.send<EnqueuedJob & { jobs?: EnqueuedJob[] }>({
      method: "POST",
      path: waitMs === undefined ? path : `${path}?waitMs=${waitMs}`,
      pathWithoutWait: waitMs === 0 ? undefined : `${path}?waitMs=0`,
      body,
      idempotencyKey: idempotencyKey ?? crypto.randomUUID(),
      traceparent,
      isShared,
      waitMs,
      signal,
    });
    options.onResponse?.(response);
    return (response.jobs ?? [response]).map(toEnqueuedJob);
  }
}

export function toEnqueuedJob({ id, state, duplicate = false, replaced = false }: EnqueuedJob): EnqueuedJob {
  return { id, state, duplicate, replaced };
}

export function requireJob(job: UntypedJob): void {
  // The server would read an object with a `jobs` field as a batch.
  if (typeof job !== "object" || job === null || Array.isArray(job) || "jobs" in job) {
    throw new TypeError('A job is an object such as { type: "resize", payload: { file: "a.png" } }.');
  }
}

function serialize(job: UntypedJob): string {
  requireJob(job);
  return JSON.stringify(encodeJob(job, checkValue));
}

function batchOf(items: string[]): string {
  return `{"jobs":[${items.join(",")}]}`;
}
