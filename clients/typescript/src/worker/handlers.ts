import { requireInteger } from "../settings.js";
import type { WorkerOptions } from "../types/worker-options.js";
import type { Handler, Logger } from "../types/worker.js";
import { BatchHandler, OpenBatch } from "./batch.js";
import type { LeasedJob } from "./leases.js";
import { about } from "./logging.js";
import { isState } from "./resume/state.js";
import { Sequence } from "./sequence.js";

/** The handlers of one worker. */
export class HandlerTable {
  /** The number of slots. */
  readonly concurrency: number;
  /** The types that may be leased in sequences. An ordinary handler must never receive one. */
  readonly orderedBatchTypes: string[] | undefined;
  /** The largest size among the ordered batch handlers, or 0. */
  readonly orderedBatchSize: number;
  readonly #orderedBatches = new Map<Handler | undefined, OpenBatch>();

  /** A map has no inherited entries, so a job of type `constructor` finds no handler in it. */
  readonly #byType = new Map<string, Handler>();
  readonly #unknownTypes = new Set<string | undefined>();
  readonly #queuesWithUnknownStates = new Set<string>();
  readonly #logger: Logger;

  constructor({ handlers, concurrency }: Pick<WorkerOptions, "handlers" | "concurrency">, logger: Logger, stopping: AbortSignal) {
    const batches = new Map<BatchHandler, OpenBatch>();
    const onJoined = () => this.#callIfAllSlotsWait([...batches.values()]);
    for (const [type, handler] of Object.entries(handlers ?? {})) {
      if (handler instanceof BatchHandler) {
        if (!batches.has(handler)) batches.set(handler, new OpenBatch(handler, stopping, onJoined));
        this.#byType.set(type, batches.get(handler)!.join);
      } else if (typeof handler === "function") {
        this.#byType.set(type, handler.bind(handlers));
      } else {
        throw new TypeError(`The handler for jobs of type ${type} is neither a function nor a batch handler.`);
      }
    }
    if (this.#byType.size === 0) throw new TypeError("handlers must be an object with a function for at least one job type.");
    for (const batch of batches.values()) if (batch.handler.ordered) this.#orderedBatches.set(batch.join, batch);
    const ordered = [...this.#byType.keys()].filter((type) => this.#orderedBatches.has(this.#byType.get(type)));
    if (ordered.length === this.#byType.size) this.orderedBatchTypes = ["*"];
    else if (ordered.includes("*"))
      throw new TypeError('An ordered handler for "*" cannot share a worker with ordinary handlers.');
    else if (ordered.length > 0) this.orderedBatchTypes = ordered;
    this.orderedBatchSize = Math.max(0, ...[...this.#orderedBatches.values()].map(({ handler }) => handler.maxSize));
    const batchSizes = [...batches.keys()].map(({ maxSize }) => maxSize);
    this.concurrency = resolveConcurrency(concurrency, batchSizes);
    this.#logger = logger;
  }

  /** Assigns each job of a response that has a group and an ordered handler to a sequence. */
  sequencesOf(jobs: LeasedJob[]): Map<LeasedJob, Sequence> {
    const byJob = new Map<LeasedJob, Sequence>();
    const byGroup = new Map<string, Sequence>();
    for (const job of jobs) {
      const batch = job.group === undefined ? undefined : this.#orderedBatches.get(this.#handlerOf(job.type));
      if (!batch) continue;
      // A job that has failed before runs alone, also if its group's concurrency has put it beside others.
      const key = job.attempt > 1 ? job.id : JSON.stringify([job.queue, job.group, job.type]);
      const sequence = byGroup.get(key) ?? new Sequence(batch);
      sequence.add(job);
      byGroup.set(key, sequence);
      byJob.set(job, sequence);
    }
    return byJob;
  }

  /** Returns nothing if the job's type or the format of its state is unknown. */
  find({ type, resumeState }: LeasedJob): Handler | undefined {
    return isUnknownState(resumeState) ? undefined : this.#handlerOf(type);
  }

  #handlerOf(type: string | undefined): Handler | undefined {
    if (type !== undefined) return this.#byType.get(type) ?? this.#byType.get("*");
    return this.#byType.size === 1 ? this.#byType.values().next().value : this.#byType.get("*");
  }

  /** Returns the fields of the release of a job that has no handler, and warns once per type. */
  decline(job: LeasedJob): { reason: string; delayMs: number } {
    if (isUnknownState(job.resumeState)) return this.#declineState(job);
    const kind = job.type === undefined ? "without a type" : `of type ${job.type}`;
    if (!this.#unknownTypes.has(job.type)) {
      this.#unknownTypes.add(job.type);
      this.#logger.warn(
        `Queue ${job.queue} has jobs ${kind}, but this worker has no handler for them, so they are released for other workers. ` +
          `Handled types: ${[...this.#byType.keys()].join(", ")}`,
        about(job),
      );
    }
    return { reason: `The worker has no handler for jobs ${kind}.`, delayMs: releaseDelayMs(job) };
  }

  #declineState(job: LeasedJob): { reason: string; delayMs: number } {
    if (!this.#queuesWithUnknownStates.has(job.queue)) {
      this.#queuesWithUnknownStates.add(job.queue);
      this.#logger.warn(
        `Job ${job.id} in queue ${job.queue} has a resume state of an unknown format. Such jobs are left for a newer worker.`,
        about(job),
      );
    }
    return { reason: "The worker cannot read the job's resume state.", delayMs: releaseDelayMs(job) };
  }

  /** No batch can grow while every slot is held by a waiting job. */
  #callIfAllSlotsWait(batches: OpenBatch[]): void {
    if (batches.reduce((sum, { size }) => sum + size, 0) < this.concurrency) return;
    void batches.reduce((fullest, batch) => (batch.size > fullest.size ? batch : fullest)).call();
  }
}

function isUnknownState(state: unknown): boolean {
  return state !== undefined && !isState(state);
}

/** Each job of a batch occupies a slot, so a batch could never fill with fewer slots than its size. */
function resolveConcurrency(concurrency: number | undefined, batchSizes: number[]): number {
  const totalSize = batchSizes.reduce((sum, size) => sum + size, 0);
  const maxSize = Math.max(...batchSizes);
  concurrency = requireInteger("concurrency", concurrency ?? Math.max(10, totalSize), 1);
  if (concurrency >= maxSize) return concurrency;
  throw new RangeError(`concurrency counts jobs, so it must be at least the maxSize of ${maxSize}, but is ${concurrency}.`);
}

/** Returns half the time since the job was first released, between a second and five minutes, so that the delay grows. */
function releaseDelayMs({ attempts = [] }: LeasedJob): number {
  const lastRun = attempts.findLastIndex(({ outcome }) => outcome !== "released" && outcome !== "running");
  const starts = attempts.slice(lastRun + 1).map(({ startedAt }) => Date.parse(startedAt));
  const elapsedMs = (starts.at(-1) ?? 0) - (starts[0] ?? 0);
  return Math.min(Math.max(Math.round(elapsedMs / 2), 1_000), 300_000);
}
