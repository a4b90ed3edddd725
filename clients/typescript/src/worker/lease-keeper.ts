import { after, sleep, withTimeout } from "../async.js";
import type { WorkerContext } from "./context.js";
import type { LeasedJob, LeaseResult } from "./leases.js";
import { LogBuffer } from "./log-buffer.js";

/** How often a running job is checked for new progress and log lines. */
const REPORT_INTERVAL_MS = 1_000;
const EXPIRED_RETRY_MS = 500;

/** Long enough for a request to move on from a node that does not respond. */
const CALL_TIMEOUT_MS = 8_000;

/**
 * Extends a job's lease while its handler runs, and sends its progress and log lines. Extensions continue after the lease has
 * expired, because a late one succeeds unless the job has been leased again.
 */
export class LeaseKeeper {
  readonly logs = new LogBuffer();
  /** The progress that the cluster has not confirmed. Each update is a new object. */
  progress: { value: unknown } | undefined;
  isLost = false;

  readonly #worker: WorkerContext;
  readonly #job: LeasedJob;
  readonly #abortHandler: (code: "cancelled" | "lease_lost") => void;
  readonly #leaseMs: number;
  #expiresAt: number;
  #extendAt = 0;
  #isDenied = false;
  #isStopped = false;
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

  /** Whether the lease has expired and no node has responded for a further lease duration, so the job may run elsewhere. */
  get isAbandoned(): boolean {
    return performance.now() >= Math.max(this.#expiresAt, this.#worker.transport.lastResponseAt) + this.#leaseMs;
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

  /** Extends a stopped keeper's lease until `until` is aborted or the lease is lost. The outcome carries the log lines. */
  async hold(until: AbortSignal): Promise<void> {
    for (; ; this.#planExtension()) {
      await sleep(this.#extendAt - performance.now(), until);
      if (until.aborted || !(await this.#extend(false))) return;
    }
  }

  #planExtension(): void {
    const remainingMs = this.#expiresAt - performance.now();
    const intervalMs = this.#leaseMs / 3;
    const delayMs = remainingMs <= 0 ? EXPIRED_RETRY_MS : this.#isDenied ? remainingMs + 1 : remainingMs / 2;
    this.#extendAt = performance.now() + Math.max(10, Math.min(delayMs, intervalMs));
  }

  #planCheck(): void {
    if (this.#isStopped) return;
    this.#cancelTimer = after(Math.min(this.#extendAt - performance.now(), REPORT_INTERVAL_MS), () => {
      this.#checking = this.#check().catch(this.#worker.fail);
    });
  }

  async #check(): Promise<void> {
    const hasNews = this.progress !== undefined || !this.logs.isEmpty;
    if (performance.now() >= this.#extendAt || (hasNews && !this.#isDenied)) {
      if (!(await this.#extend())) {
        // The handler ended during the request. Its outcome is reported, because a late one may still count.
        if (this.#isStopped) return;
        this.isLost = true;
        return this.#abortHandler("lease_lost");
      }
      this.#planExtension();
    }
    this.#planCheck();
  }

  /** Returns false if the lease is lost. The request is sent however late it is, because the process may have been suspended. */
  async #extend(withLogs = true): Promise<boolean> {
    const { leases, logger, deadline } = this.#worker;
    const { progress } = this;
    const logs = withLogs ? this.logs.nextBatch() : undefined;
    const item = { token: this.#job.lease.token, leaseMs: this.#leaseMs, progress: progress?.value, logs };
    const sentAt = performance.now();
    const result = await withTimeout(CALL_TIMEOUT_MS, deadline, (signal) => leases.send("extend", item, signal));
    // A job that died because its last lease expired runs nowhere else, and an ack still counts.
    if (result.status === "lease_lost") return result.mayFinish === true;
    if (result.status === "invalid") return this.#onRejected(result, progress, withLogs);
    if (result.status !== "ok") {
      logger.warn(`The lease of job ${this.#job.id} was not extended: ${result.detail ?? result.status}`);
      return !this.isAbandoned;
    }

    this.#isDenied = false;
    this.#expiresAt = sentAt + (result.remainingMs ?? this.#leaseMs);
    if (withLogs) this.logs.confirm();
    if (this.progress === progress) this.progress = undefined;
    if (result.cancelRequested) this.#abortHandler("cancelled");
    return true;
  }

  async #onRejected({ code, detail }: LeaseResult, progress: LeaseKeeper["progress"], withLogs: boolean): Promise<boolean> {
    if (progress && code !== "unauthorized" && code !== "forbidden") {
      // Invalid progress must not cost the lease. Newer progress is dropped too, so that the next request succeeds.
      this.#worker.logger.warn(`The progress of job ${this.#job.id} was discarded: ${detail}`);
      this.progress = undefined;
      return this.#extend(withLogs);
    }
    // A cluster that refuses this worker still serves others, which can lease the job as soon as the lease has expired.
    if (!this.#isDenied) this.#worker.logger.error(`The lease of job ${this.#job.id} cannot be extended: ${detail}`);
    this.#isDenied = true;
    return performance.now() < this.#expiresAt;
  }
}
