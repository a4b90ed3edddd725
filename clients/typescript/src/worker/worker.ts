import { after, deferred, nextTurn, onAbort } from "../async.js";
import { defaultWorkerName, requireAtLeast } from "../settings.js";
import type { Transport } from "../transport.js";
import type { Handler, WorkerOptions } from "../types/worker.js";
import { requireFinite } from "../wire.js";
import type { WorkerContext } from "./context.js";
import { JobRun } from "./job-run.js";
import { LeaseOperations, type LeasedJob } from "./leases.js";
import { Poller } from "./poller.js";
import { onTermination } from "./signals.js";

/** How long the last requests may take after the grace period. */
const DEADLINE_AFTER_MS = 9_000;

/** Leases jobs while it has free slots, and runs them. A job occupies its slot until its outcome has been reported. */
export class Worker {
  readonly #options: WorkerOptions;
  readonly #handlers: Map<string, Handler>;
  readonly #concurrency: number;
  readonly #gracePeriodMs: number;
  readonly #context: WorkerContext;
  readonly #poller: Poller;
  readonly #running = new Set<Promise<void>>();
  readonly #unknownTypes = new Set<string | undefined>();
  readonly #stopping = new AbortController();
  readonly #aborting = new AbortController();
  readonly #deadline = new AbortController();
  readonly #cleanups: (() => void)[] = [];
  #wake = () => {};
  #failure: { error: unknown } | undefined;

  constructor(transport: Transport, options: WorkerOptions) {
    const { queues, leaseMs, name = defaultWorkerName(), logger = console, concurrency = 10 } = options;
    if (!Array.isArray(queues) || queues.length === 0) throw new TypeError("queues must be an array with at least one queue.");
    if (!Number.isInteger(concurrency)) throw new RangeError(`concurrency must be an integer, but is ${concurrency}.`);
    requireFinite({ leaseMs });
    this.#options = options;
    this.#handlers = readHandlers(options.handlers);
    this.#concurrency = requireAtLeast("concurrency", concurrency, 1);
    this.#gracePeriodMs = requireAtLeast("gracePeriodMs", options.gracePeriodMs ?? 20_000, 0);
    this.#context = {
      transport,
      leases: new LeaseOperations(transport),
      logger,
      leaseMs,
      stopping: this.#stopping.signal,
      aborting: this.#aborting.signal,
      deadline: this.#deadline.signal,
      fail: (error) => {
        this.#failure ??= { error };
        this.#stopLeasing();
      },
    };
    this.#poller = new Poller({ ...this.#context, request: { queues, leaseMs, worker: name } });
  }

  async run(): Promise<void> {
    this.#cleanups.push(onAbort(this.#options.signal, () => this.#shutDown()));
    if (this.#options.handleSignals ?? true) this.#handleSignals();
    await this.#leaseJobs().catch(this.#context.fail);
    await Promise.all(this.#running);
    for (const cleanup of this.#cleanups) cleanup();
    if (this.#failure) throw this.#failure.error;
  }

  async #leaseJobs(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      const free = this.#concurrency - this.#running.size;
      if (free > 0) {
        for (const job of await this.#poller.lease(free)) this.#start(job);
      } else {
        const { promise, resolve } = deferred();
        this.#wake = resolve;
        await promise;
        await nextTurn(); // The jobs whose outcomes shared a request free their slots together.
      }
    }
  }

  #start(job: LeasedJob): void {
    const running = this.#dispatch(job)
      .catch(this.#context.fail)
      .finally(() => {
        this.#running.delete(running);
        this.#wake();
      });
    this.#running.add(running);
  }

  async #dispatch(job: LeasedJob): Promise<void> {
    const run = new JobRun(this.#context, job);
    if (this.#stopping.signal.aborted) return run.release();
    const handlers = this.#handlers;
    const handler = job.type !== undefined ? handlers.get(job.type) : handlers.size === 1 ? [...handlers.values()][0] : undefined;
    if (handler) return run.run(handler);

    const kind = job.type === undefined ? "without a type" : `of type ${job.type}`;
    if (!this.#unknownTypes.has(job.type)) {
      this.#unknownTypes.add(job.type);
      this.#context.logger.warn(
        `Queue ${job.queue} has jobs ${kind}, but this worker has no handler for them, so they are released for other workers. ` +
          `Handled types: ${[...handlers.keys()].join(", ")}`,
      );
    }
    return run.release({ reason: `The worker has no handler for jobs ${kind}.`, delayMs: releaseDelayMs(job) });
  }

  #handleSignals(): void {
    let received = 0;
    this.#cleanups.push(onTermination(() => (received++ === 0 ? this.#shutDown() : this.#abortJobs())));
  }

  #stopLeasing(): void {
    this.#stopping.abort();
    this.#wake();
  }

  #shutDown(): void {
    this.#stopLeasing();
    this.#cleanups.push(after(this.#gracePeriodMs, () => this.#abortJobs()));
  }

  #abortJobs(): void {
    this.#aborting.abort();
    this.#cleanups.push(after(DEADLINE_AFTER_MS, () => this.#deadline.abort()));
  }
}

/** A map has no inherited entries, so a job of type `constructor` finds no handler in it. */
function readHandlers(handlers: WorkerOptions["handlers"]): Map<string, Handler> {
  const map = new Map<string, Handler>();
  for (const [type, handler] of Object.entries(handlers ?? {})) {
    if (typeof handler !== "function") throw new TypeError(`The handler for jobs of type ${type} is not a function.`);
    map.set(type, handler.bind(handlers));
  }
  if (map.size === 0) throw new TypeError("handlers must be an object with a function for at least one job type.");
  return map;
}

/** Returns half the time since the job was first released, between a second and five minutes, so that the delay grows. */
function releaseDelayMs({ attempts = [] }: LeasedJob): number {
  const lastRun = attempts.findLastIndex(({ outcome }) => outcome !== "released" && outcome !== "running");
  const starts = attempts.slice(lastRun + 1).map(({ startedAt }) => Date.parse(startedAt));
  const elapsedMs = (starts.at(-1) ?? 0) - (starts[0] ?? 0);
  return Math.min(Math.max(Math.round(elapsedMs / 2), 1_000), 300_000);
}
