import { after, backoffMs, sleep, withTimeout } from "../async.js";
import type { WorkerContext } from "./context.js";
import type { LeasedJob, LeaseResult } from "./leases.js";
import { LogBuffer } from "./log-buffer.js";
import { about } from "./logging.js";
import { outcomeAction } from "./outcome-action.js";

/** How often a running job is checked for new progress and log lines. */
const REPORT_INTERVAL_MS = 1_000;
const EXPIRED_RETRY_MS = 500;

/** Long enough for a request to move on from a node that does not respond. */
const MIN_CALL_TIMEOUT_MS = 8_000;

/**
 * Extends a job's lease while its handler runs, and sends its progress and log lines. Extensions continue after the lease has
 * expired, because a late one succeeds unless the job has been leased again.
 */
export class LeaseKeeper {
  readonly logs = new LogBuffer();
  readonly acceptsPatches = true;
  /** The progress that the cluster has not confirmed. Each update is a new object. */
  progress: { value: unknown } | undefined;
  isLost = false;

  readonly #worker: WorkerContext;
  readonly #job: LeasedJob;
  readonly #abortHandler: (code: "cancelled" | "lease_lost") => void;
  readonly #leaseMs: number;
  #expiresAt: number;
  #extendAt = 0;
  #reports = 0;
  #isDenied = false;
  #isStopped = false;
  #isSendingLogs = false;
  #cancelTimer: (() => void) | undefined;
  #checking: Promise<void> | undefined;

  constructor(
    worker: WorkerContext,
    job: LeasedJob,
    grantedAt: number,
    abortHandler: (code: "cancelled" | "lease_lost") => void,
  ) {
    this.#worker = worker;
    this.#job = job;
    this.#abortHandler = abortHandler;
    // The remaining time of a grant that was delivered again may be almost nothing, which is no duration to extend by.
    this.#leaseMs = worker.leaseMs ?? Math.max(job.lease.remainingMs, 1_000);
    this.#expiresAt = grantedAt + job.lease.remainingMs;
  }

  get patchesAcrossLeases(): boolean {
    return this.#job.lease.acceptsPatches === true;
  }

  /** Whether the lease has expired and no node has responded for a further lease duration, so the job may run elsewhere. */
  get isAbandoned(): boolean {
    return this.#untilAbandonedMs <= 0;
  }

  get hasExpired(): boolean {
    return performance.now() >= this.#expiresAt;
  }

  get #untilAbandonedMs(): number {
    return Math.max(this.#expiresAt, this.#worker.transport.lastResponseAt) + this.#leaseMs - performance.now();
  }

  /** Outlasts one attempt, but its growth does not delay aborting a handler whose lease is abandoned. */
  get #callTimeoutMs(): number {
    return Math.max(MIN_CALL_TIMEOUT_MS, Math.min(1.5 * this.#worker.transport.urgentTimeout.currentMs, this.#untilAbandonedMs));
  }

  start(): void {
    this.#planExtension();
    this.#planCheck();
  }

  /** Stops extending, and sends the last progress. A release cannot carry log lines, so `withLogs` sends them too. */
  async stop(withLogs: boolean): Promise<void> {
    this.#isStopped = true;
    this.#cancelTimer?.();
    await this.#checking;
    if (this.isLost) return;
    if (withLogs) this.logs.finalBatch();
    if (this.progress || (withLogs && !this.logs.isEmpty)) await this.#extend();
  }

  /** Extends a stopped keeper's lease while its outcome waits. A wait that ends before the next extension costs only a timer. */
  async holdDuring<T>(wait: Promise<T>): Promise<T> {
    let ended: AbortController | undefined;
    const cancel = after(this.#extendAt - performance.now(), () => {
      ended = new AbortController();
      this.#hold(ended.signal).catch(this.#worker.fail);
    });
    try {
      return await wait;
    } finally {
      cancel();
      ended?.abort();
    }
  }

  /** The outcome carries the log lines. */
  async #hold(until: AbortSignal): Promise<void> {
    for (; ; this.#planExtension()) {
      await sleep(this.#extendAt - performance.now(), until);
      if (until.aborted || !(await this.#extend(false))) return;
    }
  }

  /**
   * Sends a resume state with an extension of its own, and repeats it until the cluster accepts or rejects it. Returns nothing if
   * the lease or the run ends first. The regular extensions decide when an unreachable cluster means that the lease is lost.
   */
  async store(fields: object): Promise<LeaseResult | undefined> {
    for (let round = 0; !this.isLost && !this.#isStopped && !this.#worker.deadline.aborted; round++) {
      const result = await this.#sendWithLogs(fields);
      const action = outcomeAction(result);
      if (action === "drop") return result.mayFinish ? undefined : void this.#lose();
      if (action !== "repeatWithBackoff" && action !== "repeatAfterDelay") return result;
      await sleep(backoffMs(round, 100, 2_000), this.#worker.deadline);
    }
    return undefined;
  }

  #lose(): void {
    // If the handler ended during the request, its outcome is reported, because a late one may still count.
    if (this.#isStopped || this.isLost) return;
    this.isLost = true;
    this.#cancelTimer?.();
    this.#abortHandler("lease_lost");
  }

  #planExtension(): void {
    const remainingMs = this.#expiresAt - performance.now();
    const intervalMs = this.#leaseMs / 3;
    const delayMs = remainingMs <= 0 ? EXPIRED_RETRY_MS : this.#isDenied ? remainingMs + 1 : remainingMs / 2;
    this.#extendAt = performance.now() + Math.max(10, Math.min(delayMs, intervalMs));
  }

  #planCheck(): void {
    if (this.#isStopped || this.isLost) return;
    this.#cancelTimer = after(Math.min(this.#extendAt - performance.now(), REPORT_INTERVAL_MS), () => {
      this.#checking = this.#check().catch(this.#worker.fail);
    });
  }

  async #check(): Promise<void> {
    const hasNews = this.progress !== undefined || !this.logs.isEmpty;
    if (performance.now() >= this.#extendAt || (hasNews && !this.#isDenied)) {
      if (!(await this.#extend())) return this.#lose();
      this.#planExtension();
    }
    this.#planCheck();
  }

  /** Returns false if the lease is lost. The request is sent however late it is, because the process may have been suspended. */
  async #extend(withLogs = true): Promise<boolean> {
    const { progress } = this;
    const fields = progress && progress.value !== null ? { progress: progress.value, progressSequence: ++this.#reports } : {};
    const result = await (withLogs ? this.#sendWithLogs(fields) : this.#send(fields));
    // A job that died because its last lease expired runs nowhere else, and an ack still counts.
    if (result.status === "lease_lost") return result.mayFinish === true;
    if (result.status === "invalid") return this.#onRejected(result, progress, withLogs);
    if (result.status !== "ok") {
      this.#worker.logger.warn(
        `The lease of job ${this.#job.id} was not extended: ${result.detail ?? result.status}`,
        about(this.#job),
      );
      return !this.isAbandoned;
    }

    if (this.progress === progress) this.progress = undefined;
    return true;
  }

  /** Only one request carries lines at a time, so that they arrive in order. The last request must carry the rest. */
  async #sendWithLogs(fields: object): Promise<LeaseResult> {
    const logs = this.#isSendingLogs && !this.#isStopped ? undefined : this.logs.nextBatch();
    if (!logs) return this.#send(fields);
    this.#isSendingLogs = true;
    const result = await this.#send({ ...fields, logs });
    this.#isSendingLogs = false;
    if (result.status === "ok") this.logs.confirm(logs);
    return result;
  }

  async #send(fields: object): Promise<LeaseResult> {
    const { leases, deadline } = this.#worker;
    const item = { token: this.#job.lease.token, leaseMs: this.#leaseMs, ...fields };
    const sentAt = performance.now();
    const result = await withTimeout(this.#callTimeoutMs, deadline, (signal) => leases.send("extend", item, signal));
    if (result.status !== "ok") return result;
    this.#isDenied = false;
    this.#expiresAt = sentAt + (result.remainingMs ?? this.#leaseMs);
    if (result.cancelRequested) this.#abortHandler("cancelled");
    return result;
  }

  async #onRejected(result: LeaseResult, progress: LeaseKeeper["progress"], withLogs: boolean): Promise<boolean> {
    const { detail } = result;
    if (progress && !isDenial(result)) {
      // Invalid progress must not cost the lease. Newer progress is dropped too, so that the next request succeeds.
      this.#worker.logger.warn(`The progress of job ${this.#job.id} was discarded: ${detail}`, about(this.#job));
      this.progress = undefined;
      return this.#extend(withLogs);
    }
    // A cluster that refuses this worker still serves others, which can lease the job as soon as the lease has expired.
    if (!this.#isDenied)
      this.#worker.logger.error(`The lease of job ${this.#job.id} cannot be extended: ${detail}`, about(this.#job));
    this.#isDenied = true;
    return !this.hasExpired;
  }
}

/** Whether the cluster refuses the worker instead of the content of its request. */
function isDenial({ code }: LeaseResult): boolean {
  return code === "unauthorized" || code === "forbidden";
}
