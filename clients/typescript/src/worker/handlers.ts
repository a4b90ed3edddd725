import type { Handler, Logger, WorkerOptions } from "../types/worker.js";
import { BatchHandler, OpenBatch } from "./batch.js";
import type { LeasedJob } from "./leases.js";
import { about } from "./logging.js";

/** The handlers of one worker. */
export class HandlerTable {
  /** The largest `maxSize` of a batch handler, or 0. */
  readonly maxBatchSize: number;

  /** A map has no inherited entries, so a job of type `constructor` finds no handler in it. */
  readonly #byType = new Map<string, Handler>();
  readonly #unknownTypes = new Set<string | undefined>();
  readonly #logger: Logger;

  constructor(handlers: WorkerOptions["handlers"], logger: Logger, stopping: AbortSignal) {
    const batches = new Map<BatchHandler, OpenBatch>();
    for (const [type, handler] of Object.entries(handlers ?? {})) {
      if (handler instanceof BatchHandler) {
        if (!batches.has(handler)) batches.set(handler, new OpenBatch(handler, stopping));
        this.#byType.set(type, batches.get(handler)!.join);
      } else if (typeof handler === "function") {
        this.#byType.set(type, handler.bind(handlers));
      } else {
        throw new TypeError(`The handler for jobs of type ${type} is neither a function nor a batch handler.`);
      }
    }
    if (this.#byType.size === 0) throw new TypeError("handlers must be an object with a function for at least one job type.");
    this.maxBatchSize = Math.max(0, ...[...batches.keys()].map(({ maxSize }) => maxSize));
    this.#logger = logger;
  }

  find({ type }: LeasedJob): Handler | undefined {
    if (type !== undefined) return this.#byType.get(type);
    return this.#byType.size === 1 ? this.#byType.values().next().value : undefined;
  }

  /** Returns the fields of the release of a job that has no handler, and warns once per type. */
  decline(job: LeasedJob): { reason: string; delayMs: number } {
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
}

/** Returns half the time since the job was first released, between a second and five minutes, so that the delay grows. */
function releaseDelayMs({ attempts = [] }: LeasedJob): number {
  const lastRun = attempts.findLastIndex(({ outcome }) => outcome !== "released" && outcome !== "running");
  const starts = attempts.slice(lastRun + 1).map(({ startedAt }) => Date.parse(startedAt));
  const elapsedMs = (starts.at(-1) ?? 0) - (starts[0] ?? 0);
  return Math.min(Math.max(Math.round(elapsedMs / 2), 1_000), 300_000);
}
