import { after } from "../async.js";
import type { LeasedJob } from "./leases.js";

/** The worker prefetches only as many jobs as it expects to start within this time. */
const TARGET_WAIT_MS = 50;

/** Jobs that have waited this long are released for other workers. */
const MAX_WAIT_MS = 100;

const SAMPLE_WEIGHT = 1 / 8;
const INITIAL_WINDOW = 8;

interface PrefetchOptions {
  concurrency: number;
  maxPrefetch: number;
  /** Receives the jobs that have waited for too long. */
  onOverdue(jobs: LeasedJob[]): void;
}

/** Holds the jobs that wait for a slot, which all come from one response, and decides how many the next request may add. */
export class Prefetch {
  readonly #options: PrefetchOptions;
  #averageMs: number | undefined;
  /** The limit that follows from how fast waiting jobs really started. Concurrency does not speed up CPU-bound handlers. */
  #window = INITIAL_WINDOW;
  #jobs: LeasedJob[] = [];
  #started = 0;
  #receivedAt = 0;
  #overdueAt = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(options: PrefetchOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#jobs.length === 0;
  }

  /** How many jobs the next lease request may prefetch. */
  get limit(): number {
    if (this.#averageMs === undefined || this.#averageMs > TARGET_WAIT_MS) return 0;
    const { concurrency, maxPrefetch } = this.#options;
    return Math.floor(Math.min(maxPrefetch, this.#window, (concurrency * TARGET_WAIT_MS) / this.#averageMs));
  }

  recordHandler(durationMs: number): void {
    this.#averageMs ??= durationMs;
    this.#averageMs += (durationMs - this.#averageMs) * SAMPLE_WEIGHT;
  }

  /** Accepts the prefetched jobs of a response. No other job may be waiting. */
  hold(jobs: LeasedJob[], receivedAt: number): void {
    if (jobs.length === 0) return;
    this.#jobs = jobs;
    this.#started = 0;
    this.#receivedAt = receivedAt;
    // The lease of a waiting job is not extended, so a very short one must not run out here.
    this.#overdueAt = receivedAt + Math.min(MAX_WAIT_MS, ...jobs.map(({ lease }) => lease.remainingMs / 2));
    this.#cancelTimer = after(this.#overdueAt - performance.now(), () => this.#options.onOverdue(this.clear()));
  }

  /** Removes the next job to start. It also checks the time, because a handler may have kept the timer from firing. */
  next(now: number): LeasedJob | undefined {
    if (now >= this.#overdueAt) return void this.#options.onOverdue(this.clear());
    this.#started++;
    const job = this.#jobs.shift();
    if (this.isEmpty) this.#onDrained();
    return job;
  }

  /** Removes all waiting jobs. */
  clear(): LeasedJob[] {
    if (!this.isEmpty) this.#onDrained();
    return this.#jobs.splice(0);
  }

  #onDrained(): void {
    this.#cancelTimer?.();
    // The clock of some runtimes advances only during I/O.
    const elapsedMs = Math.max(performance.now() - this.#receivedAt, Number.EPSILON);
    this.#window = Math.max(1, (this.#started * TARGET_WAIT_MS) / elapsedMs);
  }
}
