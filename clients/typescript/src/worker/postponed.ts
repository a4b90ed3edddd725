import type { WorkerOptions } from "../types/worker-options.js";
import type { Logger } from "../types/worker.js";
import type { LeasedJob } from "./leases.js";
import { about } from "./logging.js";

type Queues = WorkerOptions["queues"];

/** Counts the jobs whose follow-up jobs wait for a quota. They occupy no slots, so the worker's other queues are not affected. */
export class PostponedJobs {
  size = 0;
  readonly #byQueue = new Map<string, number>();
  readonly #logger: Logger;
  readonly #onAdded: () => void;

  constructor(logger: Logger, onAdded: () => void) {
    this.#logger = logger;
    this.#onAdded = onAdded;
  }

  /** Logs a warning if no other job of the queue is waiting. */
  add(job: LeasedJob, detail = ""): void {
    const { id, queue } = job;
    if (this.#change(queue, 1) === 1) {
      const problem = `Job ${id} in queue ${queue} has run, but cannot finish until there is room for its follow-up jobs.`;
      this.#logger.warn(`${problem} The worker keeps its lease and retries. ${detail}`, about(job));
    }
    this.#onAdded();
  }

  remove({ queue }: LeasedJob): void {
    this.#change(queue, -1);
  }

  /** Leaves out the queues with `limit` waiting jobs, so that the worker does not take ever more jobs that it cannot finish. */
  openQueues(queues: Queues, limit: number): Queues {
    if (this.size === 0) return queues;
    return queues.filter((queue) => (this.#byQueue.get(typeof queue === "string" ? queue : queue.name) ?? 0) < limit) as Queues;
  }

  #change(queue: string, delta: number): number {
    const count = (this.#byQueue.get(queue) ?? 0) + delta;
    this.#byQueue.set(queue, count);
    this.size += delta;
    return count;
  }
}
