import { after, deferred, onAbort, onNextTurn, sleep } from "../async.js";
import { Enqueuer } from "../enqueuer.js";
import type { Pipeline } from "../middleware.js";
import { defaultWorkerName, isWorkerd, requireAtLeast, requireInteger } from "../settings.js";
import type { Transport } from "../transport.js";
import type { WorkerOptions } from "../types/worker-options.js";
import type { Handler } from "../types/worker.js";
import { requireFinite } from "../wire.js";
import { hasEarlierAttempt, STILL_RUNNING } from "./active-attempts.js";
import type { WorkerContext } from "./context.js";
import { HandlerTable } from "./handlers.js";
import { JobRun } from "./job-run.js";
import { LeaseOperations, type LeasedJob } from "./leases.js";
import { consoleLogger } from "./logging.js";
import { UNHANDLED } from "./outcome-action.js";
import { PendingOutcomes } from "./pending-outcomes.js";
import { MAX_JOBS, MAX_ORDERED_TYPES, LeaseLoop, type Demand } from "./lease-loop.js";
import { PostponedJobs } from "./postponed.js";
import { Prefetch } from "./prefetch.js";
import type { Sequence } from "./sequence.js";
import { routeRejectionsThroughEmit } from "./rejections.js";
import { onTermination } from "./signals.js";
import { StallWatch } from "./stall-watch.js";
import { isSuspect, SUSPECT_PAUSE_MS, suspectRelease, suspects } from "./suspects.js";

/** How long the last requests may take after the grace period. */
const DEADLINE_AFTER_MS = 9_000;

/** How long the worker keeps starting waiting jobs before it lets the event loop run timers and I/O. */
const TIME_SLICE_MS = 2;

/** How long the worker does not pull ahead after it has postponed a job, which it would lease again at once. */
const PULL_AHEAD_PAUSE_MS = 1_000;

const BUSY_REASON = "The worker prefetched the job, but its handlers were busy.";

/** Leases jobs while it has free slots, and runs them. Every event that may allow a next step calls `#wake`. */
export class Worker {
  readonly #options: WorkerOptions;
  readonly #handlers: HandlerTable;
  readonly #concurrency: number;
  readonly #maxPrefetch: number;
  readonly #gracePeriodMs: number;
  readonly #context: WorkerContext;
  readonly #leaseLoop: LeaseLoop;
  readonly #prefetch: Prefetch;
  readonly #pendingOutcomes = new PendingOutcomes(() => this.#wake());
  readonly #stopping = new AbortController();
  readonly #aborting = new AbortController();
  readonly #deadline = new AbortController();
  readonly #stopped = deferred();
  readonly #cleanups: (() => void)[] = [];
  /** The jobs whose handler is running. */
  #running = 0;
  /** The jobs that are running, or whose outcome or release is not resolved. */
  #unresolved = 0;
  /** The lease request in flight. */
  #demand: Demand | undefined;
  /** The `performance.now()` of the last lease response, and whether it had prefetched jobs. */
  #grantedAt = 0;
  #hasPrefetched = false;
  /** The sequences of the last response. */
  #sequences: Map<LeasedJob, Sequence> | undefined;
  #sliceEndsAt = 0;
  #pullAheadResumesAt = 0;
  #isPausedForSuspect = false;
  #isAwake = false;
  #failure: { error: unknown } | undefined;

  constructor(client: WorkerContext["client"], transport: Transport, pipeline: Pipeline, options: WorkerOptions) {
    if (isWorkerd) throw new TypeError("A worker cannot run in workerd, which would end its handlers with the current request.");
    const { queues, leaseMs, pullAheadMs, name = defaultWorkerName(), logger = consoleLogger } = options;
    if (!Array.isArray(queues) || queues.length === 0) throw new TypeError("queues must be an array with at least one queue.");
    requireFinite({ leaseMs });
    if (pullAheadMs !== undefined) requireInteger("pullAheadMs", pullAheadMs, 0);
    this.#options = options;
    this.#handlers = new HandlerTable(options, logger, this.#stopping.signal);
    const { orderedBatchTypes } = this.#handlers;
    if (orderedBatchTypes && pullAheadMs) throw new TypeError("pullAheadMs cannot be combined with an ordered batch handler.");
    this.#concurrency = this.#handlers.concurrency;
    this.#maxPrefetch = requireInteger("maxPrefetch", options.maxPrefetch ?? 200, 0);
    this.#gracePeriodMs = requireAtLeast("gracePeriodMs", options.gracePeriodMs ?? 25_000, 0);
    this.#context = {
      client,
      enqueuer: new Enqueuer(transport, pipeline),
      transport,
      pipeline,
      leases: new LeaseOperations(transport),
      pendingOutcomes: this.#pendingOutcomes,
      postponed: new PostponedJobs(logger, () => this.#wake()),
      logger,
      leaseMs,
      stopping: this.#stopping.signal,
      aborting: this.#aborting.signal,
      deadline: this.#deadline.signal,
      hasFailed: () => this.#failure !== undefined,
      fail: (error) => {
        if (this.#failure) return;
        this.#failure = { error };
        this.#stopLeasing();
        if (this.#running > 0) this.#logFailure(error);
      },
    };
    this.#leaseLoop = new LeaseLoop({ ...this.#context, request: { queues, leaseMs, worker: name } });
    this.#prefetch = new Prefetch({
      concurrency: this.#concurrency,
      maxPrefetch: this.#maxPrefetch,
      onOverdue: (jobs) => this.#releaseOverdue(jobs),
    });
  }

  async run(): Promise<void> {
    routeRejectionsThroughEmit();
    this.#cleanups.push(onAbort(this.#options.signal, () => this.#shutDown()));
    if (this.#options.handleSignals ?? true) this.#handleSignals();
    this.#advance();
    await this.#stopped.promise;
    for (const cleanup of this.#cleanups) cleanup();
    if (this.#failure) throw this.#failure.error;
  }

  /** The step waits for the next turn of the event loop, so that the jobs that end together share a request. */
  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    onNextTurn(() => {
      this.#isAwake = false;
      this.#advance();
    });
  }

  #advance(): void {
    this.#sliceEndsAt = performance.now() + TIME_SLICE_MS;
    this.#startWaitingJobs();
    const isStopping = this.#stopping.signal.aborted;
    const mayLease = !isStopping && !this.#isPausedForSuspect;
    if (mayLease && !this.#demand && this.#prefetch.isEmpty) this.#leaseForFreeSlots();
    // After a response with prefetched jobs, the next request is likely to follow soon, unless a long poll is in its way.
    const isLongPolling = this.#demand && !this.#demand.finish;
    if (!mayLease || isLongPolling || !this.#hasPrefetched) this.#pendingOutcomes.flush();
    if (isStopping && !this.#demand && this.#unresolved === 0) this.#stopped.resolve();
  }

  /** Unconfirmed outcomes occupy slots, so that the worker does not keep taking jobs while it cannot finish them. */
  #leaseForFreeSlots(): void {
    const limit = this.#leaseLoop.mayPrefetch ? this.#prefetch.limit : 0;
    const { postponed } = this.#context;
    const unconfirmed = this.#unresolved - this.#running - this.#pendingOutcomes.size - postponed.size;
    const free = this.#concurrency - this.#running - Math.max(0, unconfirmed - (limit > 0 ? this.#maxPrefetch : 0));
    const queues = postponed.openQueues(this.#options.queues, this.#concurrency);
    if (free <= 0 || queues.length === 0) return;
    const maxJobs = Math.min(free, MAX_JOBS);
    const pullAheadMs = performance.now() >= this.#pullAheadResumesAt ? this.#options.pullAheadMs : undefined;
    const { orderedBatchTypes, orderedBatchSize } = this.#handlers;
    this.#demand = {
      queues,
      maxJobs,
      prefetch: Math.min(limit, MAX_JOBS - maxJobs),
      pullAheadMs,
      orderedBatchTypes: orderedBatchTypes?.slice(0, MAX_ORDERED_TYPES),
      orderedBatchSize: orderedBatchTypes && Math.min(orderedBatchSize, MAX_JOBS),
      finish: this.#pendingOutcomes.take(),
    };
    const watch = limit > 0 ? new StallWatch() : undefined;
    void this.#leaseLoop
      .lease(this.#demand)
      .then((jobs) => this.#accept(jobs, maxJobs, watch?.hasStalled ?? false))
      .catch(this.#context.fail)
      .finally(() => {
        watch?.stop();
        this.#demand = undefined;
        this.#wake();
      });
  }

  /** Only the jobs after the first `maxJobs` may wait. The others can have a short timeout or hold a permit. */
  #accept(jobs: LeasedJob[], maxJobs: number, isStale: boolean): void {
    this.#grantedAt = performance.now();
    this.#sliceEndsAt = this.#grantedAt + TIME_SLICE_MS;
    this.#hasPrefetched = jobs.length > maxJobs;
    this.#sequences = this.#handlers.orderedBatchTypes && this.#handlers.sequencesOf(jobs);
    if (!this.#stopping.signal.aborted) this.#hold(jobs.splice(maxJobs), isStale);
    for (const job of jobs) this.#start(job);
    this.#startWaitingJobs();
  }

  /**
   * A suspect never waits for a slot, because the crash of another one would cost it an attempt. Neither do the jobs of a stale
   * response, because their timeouts have been running for an unknown time.
   */
  #hold(jobs: LeasedJob[], isStale: boolean): void {
    for (const job of jobs.filter(isSuspect))
      this.#track(job, (run) => suspects.trackRelease(run.release({ reason: BUSY_REASON })));
    const others = jobs.filter((job) => !isSuspect(job));
    if (isStale) this.#releaseOverdue(others);
    else this.#prefetch.hold(others, this.#grantedAt);
  }

  #releaseOverdue(jobs: LeasedJob[]): void {
    for (const job of jobs) this.#track(job, (run) => run.release({ reason: BUSY_REASON }));
  }

  #startWaitingJobs(): void {
    while (this.#running < this.#concurrency && !this.#prefetch.isEmpty) {
      const now = performance.now();
      if (now >= this.#sliceEndsAt) return this.#wake();
      const job = this.#prefetch.next(now);
      if (job) this.#start(job);
    }
  }

  #start(job: LeasedJob): void {
    if (this.#stopping.signal.aborted) return this.#track(job, (run) => run.release());
    const sequence = this.#sequences?.get(job);
    if (sequence?.includes(job) === false) return this.#track(job, (run) => run.release(UNHANDLED.fields));
    const handler = this.#handlers.find(job);
    if (!handler || hasEarlierAttempt(job)) {
      sequence?.drop(job);
      this.#pullAheadResumesAt = performance.now() + PULL_AHEAD_PAUSE_MS;
      return this.#track(job, (run) => run.release(handler ? STILL_RUNNING : this.#handlers.decline(job)));
    }
    this.#track(job, (run) =>
      isSuspect(job) ? this.#runSuspect(run, handler) : this.#run(run, sequence?.join ?? handler, undefined, sequence),
    );
  }

  async #runSuspect(run: JobRun, handler: Handler): Promise<void> {
    if (suspects.isRunning) {
      this.#pullAheadResumesAt = performance.now() + PULL_AHEAD_PAUSE_MS;
      return suspects.trackRelease(run.release(suspectRelease()));
    }
    suspects.isRunning = this.#isPausedForSuspect = true;
    const ended = new AbortController();
    const ready = suspects.waitForReleases();
    void ready.then(async () => {
      await sleep(SUSPECT_PAUSE_MS, ended.signal);
      this.#isPausedForSuspect = false;
      this.#wake();
    });
    try {
      await this.#run(run, handler, ready);
    } finally {
      suspects.isRunning = false;
      ended.abort();
    }
  }

  #run(run: JobRun, handler: Handler, ready?: Promise<void>, sequence?: Sequence): Promise<void> {
    const startedAt = performance.now();
    this.#running++;
    const onEnded = () => {
      this.#running--;
      this.#prefetch.recordHandler(performance.now() - startedAt);
      this.#startWaitingJobs();
      this.#wake();
    };
    return run.run(handler, onEnded, ready, sequence);
  }

  /** Counts a job of the last response as unresolved until `action` has ended. */
  #track(job: LeasedJob, action: (run: JobRun) => Promise<void>): void {
    this.#unresolved++;
    void (async () => {
      try {
        await action(new JobRun(this.#context, job, this.#grantedAt));
      } catch (error) {
        this.#context.fail(error);
      }
      this.#unresolved--;
      this.#wake();
    })();
  }

  /** `run` throws the error only after the running jobs have ended, which can take hours. */
  #logFailure(error: unknown): void {
    try {
      this.#context.logger.error(`The worker is stopping after its running jobs: ${error}`, { error });
    } catch (loggerError) {
      consoleLogger.error(`The worker is stopping after its running jobs, and its logger failed: ${loggerError}`, { error });
    }
  }

  #handleSignals(): void {
    let received = 0;
    this.#cleanups.push(onTermination(() => (received++ === 0 ? this.#shutDown() : this.#abortJobs())));
  }

  #stopLeasing(): void {
    this.#stopping.abort();
    for (const job of this.#prefetch.clear()) this.#track(job, (run) => run.release());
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
