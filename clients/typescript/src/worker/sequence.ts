import { after, deferred } from "../async.js";
import type { RunningJob } from "../types/worker.js";
import { NOT_REACHED, type Member, type OpenBatch } from "./batch.js";
import type { LeasedJob } from "./leases.js";
import { OrderedOutcomes } from "./ordered-outcomes.js";
import { isSuccess, UNHANDLED, type Outcome } from "./outcome-action.js";

/** Middleware may keep one job from the handler until another has ended, for example with a lock. */
const MAX_ARRIVAL_WAIT_MS = 1_000;

/**
 * The jobs of one group in one lease response, for an ordered batch handler. They pass through middleware concurrently, so they
 * reach the handler in any order, or not at all.
 */
export class Sequence {
  readonly outcomes = new OrderedOutcomes();
  readonly #batch: OpenBatch;
  readonly #indexes = new Map<string, number>();
  readonly #members: (Member | undefined)[] = [];
  readonly #reportedSuccesses = new Set<number>();
  /** For each job, whether it or an earlier one runs again, although the handler reported its success. */
  readonly #isUndone: ReturnType<typeof deferred<boolean>>[] = [];
  /** The jobs from this index on are not part of the call. */
  #end = 0;
  /** The first job that has not reached the handler. */
  #arrived = 0;
  #isCalled = false;
  #cancelTimer: (() => void) | undefined;

  constructor(batch: OpenBatch) {
    this.#batch = batch;
  }

  add({ id }: LeasedJob): void {
    this.#indexes.set(id, this.#indexes.size);
    this.#isUndone.push(deferred());
    this.#end = Math.min(this.#indexes.size, this.#batch.handler.maxSize);
  }

  get hasSeveralJobs(): boolean {
    return this.#indexes.size > 1;
  }

  /** The number of jobs in the call. */
  get size(): number {
    return this.#end;
  }

  indexOf({ id }: LeasedJob): number {
    return this.#indexes.get(id)!;
  }

  includes({ id }: LeasedJob): boolean {
    return this.#indexes.get(id)! < this.#end;
  }

  /** Acts as the handler of one job. */
  readonly join = (job: RunningJob): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const index = this.#indexes.get(job.id)!;
      if (index >= this.#end) throw NOT_REACHED;
      this.#members[index] = { job, reject, resolve: (result) => (this.#reportedSuccesses.add(index), resolve(result)) };
      while (this.#members[this.#arrived]) this.#arrived++;
      this.#cancelTimer ??= after(MAX_ARRIVAL_WAIT_MS, () => this.#cut(Math.max(1, this.#arrived)));
      this.#cut(this.#end);
    });

  /** Ends the call before a job that will not reach the handler. */
  drop({ id }: LeasedJob): void {
    this.#cut(this.#indexes.get(id)!);
  }

  /**
   * Returns the outcome to report, after the previous job's. If that job runs again, for example because its lease was lost, this
   * one must follow it again: an ack would leave A B A.
   */
  async conclude(job: LeasedJob, outcome: Outcome, isLost: boolean): Promise<Outcome> {
    this.drop(job);
    const index = this.#indexes.get(job.id)!;
    const followsUndone = await this.#isUndone[index - 1]?.promise;
    this.#isUndone[index]!.resolve(followsUndone || (this.#reportedSuccesses.has(index) && (isLost || !isSuccess(outcome))));
    return followsUndone && isSuccess(outcome) ? UNHANDLED : outcome;
  }

  /** Releases the jobs from `end` on, and calls the handler once all others have arrived. */
  #cut(end: number): void {
    if (this.#isCalled) return;
    this.#end = Math.min(this.#end, end);
    for (const member of this.#members.splice(this.#end)) member?.reject(NOT_REACHED);
    if (this.#arrived < this.#end) return;
    const members = this.#members as Member[];
    const aborted = members.findIndex(({ job }) => job.signal.aborted);
    if (aborted >= 0) return this.#cut(aborted);
    this.#isCalled = true;
    this.#cancelTimer?.();
    if (members.length > 0) void this.#batch.run(members);
  }
}
