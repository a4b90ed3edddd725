import { detached } from "../async-context.js";
import { after, backoffMs, deferred, onAbort, sleep } from "../async.js";
import { JobAbortedError, JobInterruptedError, RaftQueueError, RetryAfterError } from "../errors.js";
import type { Handler, RunningJob } from "../types/worker.js";
import { copyValue } from "../values.js";
import { decodePayload, truncate } from "../wire.js";
import { addAttempt, removeAttempt } from "./active-attempts.js";
import { BLOCKS_OTHERS, IS_SNOOZED, NOT_REACHED, ON_ABANDONED, ON_RESULT, RESTART, type BatchJob } from "./batch.js";
import type { WorkerContext } from "./context.js";
import { fetchResults, needsResults } from "./dependencies.js";
import { HandlerCall } from "./handler-call.js";
import { LeaseKeeper } from "./lease-keeper.js";
import { encodeItem, type LeasedJob, type LeaseResult } from "./leases.js";
import { about, describeError } from "./logging.js";
import {
  BATCH_INTERRUPTED,
  CANCELLED,
  isDefinite,
  isPostponed,
  isRejected,
  isSuccess,
  outcomeAction,
  POSTPONED_REASON,
  SHUTDOWN,
  SHUTDOWN_REASON,
  SNOOZE_REASON,
  subjectOf,
  UNHANDLED,
  type Outcome,
} from "./outcome-action.js";
import type { Offer, OrderedOutcomes } from "./ordered-outcomes.js";
import type { Sequence } from "./sequence.js";
import { snapshotResult } from "./results.js";
import { readMessages } from "./resume/receives.js";
import { tolerateUnhandled } from "./resume/unhandled.js";
import { isPermanent } from "./resume/step-errors.js";
import { watchHandler } from "./stuck.js";

const MAX_ERROR_BYTES = 4 * 1024;

/** How long a stopping worker waits for a handler whose lease is lost or whose grace period has ended. */
const ABANDON_AFTER_MS = 4_000;

const MIN_POSTPONEMENT_MS = 50;

/** One lease of a job, from the grant until its outcome has been reported. */
export class JobRun {
  readonly #worker: WorkerContext;
  readonly #job: LeasedJob;
  readonly #keeper: LeaseKeeper;
  readonly #controller = new AbortController();
  readonly #abandoned = deferred<Outcome>();
  readonly #cleanups: (() => void)[] = [];
  readonly #onHandlerAbandoned: ((error: unknown) => void)[] = [];
  #call: HandlerCall;
  #handling: Promise<Outcome> | undefined;
  #orderedOutcomes: OrderedOutcomes | undefined;
  #isSuccessConfirmed = false;
  #isCancelRequested = false;
  #hasDiscardedProgress = false;
  #hasBatchResult = false;

  /** `grantedAt` is the `performance.now()` at which the grant arrived. */
  constructor(worker: WorkerContext, job: LeasedJob, grantedAt: number) {
    this.#worker = worker;
    this.#job = job;
    this.#keeper = new LeaseKeeper(worker, job, grantedAt, (code) => this.#abort(code));
    this.#call = new HandlerCall({
      worker,
      job,
      keeper: this.#keeper,
      signal: this.#controller.signal,
      clusterNow: () => Date.parse(job.lease.expiresAt) - job.lease.remainingMs + Math.floor(performance.now() - grantedAt),
      readMessages: (name, from) => readMessages(worker.transport, job.id, name, from, this.#controller.signal),
      abandon: (error) => this.#onHandlerAbandoned.forEach((callback) => callback(error)),
      warn: (text) => worker.logger.warn(`${this.#name}: ${text}`, about(job)),
      watchStep: (step, ended) => {
        const stop = watchHandler(worker, job, "step_timeout", ended, step, (text) => this.#keeper.logs.add(text, "error"));
        this.#cleanups.push(stop);
        void ended.then(stop);
      },
    });
  }

  /** Returns the job without running it and without using an attempt. */
  release(fields: Outcome["fields"] = { reason: SHUTDOWN_REASON }): Promise<void> {
    return this.#report({ verb: "release", fields });
  }

  /** Runs the handler once `ready` resolves, and reports its outcome. In between, it calls `onEnded`. */
  async run(handler: Handler, onEnded: () => void, ready?: Promise<void>, sequence?: Sequence): Promise<void> {
    this.#cleanups.push(onAbort(this.#worker.aborting, () => this.#abort("shutdown")));
    this.#keeper.start();
    let outcome = SHUTDOWN;
    try {
      this.#handling = this.#handle(handler, ready);
      outcome = await Promise.race([this.#handling, this.#abandoned.promise]);
    } finally {
      this.#handling = undefined;
      if (sequence) outcome = await sequence.conclude(this.#job, outcome, this.#keeper.isLost);
      for (const cleanup of this.#cleanups) cleanup();
      this.#call.resumable?.finish();
      onEnded();
      await this.#keeper.stop(outcome.verb === "release");
    }
    if (sequence?.hasSeveralJobs) await this.#reportInOrder(outcome, sequence);
    else if (!this.#keeper.isLost) await this.#report(outcome);
  }

  get #name(): string {
    return `Job ${this.#job.id} in queue ${this.#job.queue}`;
  }

  #abort(code: JobAbortedError["code"]): void {
    const { logger, stopping, fail } = this.#worker;
    if (this.#handling && code !== "shutdown" && !this.#controller.signal.aborted)
      this.#cleanups.push(watchHandler(this.#worker, this.#job, code, this.#handling));
    this.#controller.abort(tolerateUnhandled(new JobAbortedError(code)));
    if (code === "cancelled") {
      this.#isCancelRequested = true;
      return;
    }
    const abandonSoon = () => this.#cleanups.push(after(ABANDON_AFTER_MS, () => void this.#abandon().catch(fail)));
    this.#cleanups.push(onAbort(stopping, abandonSoon));
    if (code === "lease_lost") {
      logger.warn(
        `${this.#name} lost its lease, and may run again elsewhere. It occupies a slot until its handler ends.`,
        about(this.#job),
      );
    }
  }

  async #abandon(): Promise<void> {
    if (!this.#handling) return;
    this.#abandoned.resolve(SHUTDOWN);
    const message = `${this.#name} is abandoned, because its handler did not end within ${ABANDON_AFTER_MS} ms of the shutdown.`;
    this.#worker.logger.warn(message, about(this.#job));
  }

  async #handle(handler: Handler, ready?: Promise<void>): Promise<Outcome> {
    addAttempt(this.#job);
    try {
      const postponement = needsResults(this.#job) && (await fetchResults(this.#worker, this.#job, this.#controller.signal));
      if (postponement) return postponement;
      if (ready) await ready.then(() => this.#controller.signal.throwIfAborted());
      const job = this.#describe();
      const { wrapsHandlers, wrapsEnqueues } = this.#worker.pipeline;
      const result = await detached(() =>
        wrapsHandlers ? this.#callWithMiddleware(handler, job) : this.#callHandler(handler, job),
      );
      const { resumable, followUps, nextRun, snoozeMs } = this.#call;
      resumable?.throwIfDecided();
      if (result !== undefined && (nextRun || snoozeMs !== undefined)) {
        const message = `${this.#name} was ${nextRun ? "rescheduled" : "snoozed"}, so its result is discarded.`;
        this.#worker.logger.warn(message, about(this.#job));
      }
      if (snoozeMs !== undefined) {
        resumable?.forgetTimeouts();
        return { verb: "release", fields: { delayMs: snoozeMs, started: true, reason: SNOOZE_REASON } };
      }
      let then = followUps.length > 0 ? [...followUps] : undefined;
      if (then && wrapsEnqueues) then = await Promise.all(then);
      resumable?.warnOfUnreplayedSteps();
      if (!nextRun) return { verb: "ack", fields: { result: snapshotResult(result), then } };
      return { verb: "reschedule", fields: { ...nextRun, then, readMessages: resumable?.readMessages } };
    } catch (error) {
      return this.#outcomeOf(await this.#call.settle(error));
    } finally {
      removeAttempt(this.#job);
    }
  }

  async #callHandler(handler: Handler, job: RunningJob): Promise<unknown> {
    const result = await new Promise((resolve, reject) => {
      this.#onHandlerAbandoned.push(reject);
      Promise.resolve(handler(job)).then(resolve, reject);
    });
    this.#throwIfCutShort();
    await this.#call.complete();
    return result;
  }

  /** A handler that a shutdown has cancelled may return with unfinished work, so only an explicit outcome counts. */
  #throwIfCutShort(): void {
    if (!this.#worker.aborting.aborted || this.#hasBatchResult || this.#call.nextRun || this.#call.snoozeMs !== undefined) return;
    throw new JobInterruptedError("shutdown");
  }

  /** Checks the end of the run inside the middleware, so that it also sees the failures that the handler did not throw. */
  async #callWithMiddleware(handler: Handler, job: RunningJob): Promise<unknown> {
    let interruption: { error: unknown } | undefined;
    const run = async () => {
      try {
        const result = await this.#callHandler(handler, job);
        await Promise.all(this.#call.followUps);
        return this.#call.nextRun || this.#call.snoozeMs !== undefined ? result : snapshotResult(result);
      } catch (thrown) {
        const error = await this.#call.settle(thrown);
        if (!this.#isFailure(error)) interruption = { error };
        throw error;
      }
    };
    const result = await this.#worker.pipeline.handle(job, { isFailure: (error) => this.#isFailure(error) }, run).finally(() => {
      // The work is unfinished, so middleware that catches the error must not make the job succeed or fail.
      if (interruption) throw interruption.error;
    });
    this.#throwIfCutShort();
    return result;
  }

  #isFailure(error: unknown): boolean {
    if (this.#isCancelRequested || (error instanceof JobInterruptedError && error.code !== "ended")) return false;
    // Libraries wrap the reason of an aborted signal in their own errors, so any error may be the result of the shutdown.
    return !this.#worker.aborting.aborted || isPermanent(error) || error instanceof RetryAfterError;
  }

  #outcomeOf(error: unknown): Outcome {
    if (this.#isCancelRequested) return CANCELLED;
    if (error === NOT_REACHED) return UNHANDLED;
    if (error instanceof JobInterruptedError && error.code === "waiting") return this.#waitingRelease();
    if (error instanceof JobInterruptedError && error.code === "retrying") return BATCH_INTERRUPTED;
    if (!this.#isFailure(error)) return SHUTDOWN;
    const delayMs = error instanceof RetryAfterError ? Math.ceil(error.delayMs) : undefined;
    const text = this.#call.resumable?.explain(error) ?? describeError(error);
    return this.#failure(error, text, { delayMs, dead: isPermanent(error) || undefined });
  }

  #waitingRelease(): Outcome {
    try {
      const fields = this.#call.resumable?.waitingRelease();
      return fields ? { verb: "release", fields } : BATCH_INTERRUPTED;
    } catch (error) {
      return this.#outcomeOf(error);
    }
  }

  #describe(): RunningJob {
    const { lease, ...job } = decodePayload(this.#job);
    const members: Partial<BatchJob> = {
      fence: lease.fence,
      signal: this.#controller.signal,
      setProgress: (progress) => this.#setProgress(progress),
      log: (message, level = "info") => this.#keeper.logs.add(String(message), truncate(String(level), 32)),
      [BLOCKS_OTHERS]: lease.blocksOthers,
      [IS_SNOOZED]: () => this.#call.snoozeMs !== undefined,
      [ON_RESULT]: () => void (this.#hasBatchResult = true),
      [ON_ABANDONED]: (callback) => void this.#onHandlerAbandoned.push(callback),
      [RESTART]: async (error) => (this.#call = await this.#call.restart(error)).attach({ ...job }),
    };
    // Waits find their outcomes by position, so the handler must not be able to reorder the original.
    if (job.dependencies) job.dependencies = [...job.dependencies];
    return this.#call.attach(Object.assign(job, members));
  }

  /** Progress is only informative, so a value such as 0 / 0 must not fail the attempt and repeat its work. */
  #setProgress(progress: unknown): void {
    try {
      this.#keeper.progress = { value: copyValue(progress, "progress") ?? null };
    } catch (error) {
      if (this.#hasDiscardedProgress) return;
      this.#hasDiscardedProgress = true;
      this.#worker.logger.warn(`The progress of job ${this.#job.id} was discarded: ${error}`, about(this.#job));
    }
  }

  #failure(error: unknown, text: string, fields: { delayMs?: number; dead?: boolean } = {}): Outcome {
    const { attempt, maxAttempts } = this.#job;
    const { failures, isLast } = this.#call.recordFailure(fields.dead === true);
    if (!this.#keeper.isLost) {
      const count = isLast ? "" : ` (failure ${failures} of ${maxAttempts})`;
      const message = `${this.#name} failed ${isLast ? "permanently " : ""}in attempt ${attempt}${count}: ${text}`;
      this.#worker.logger[isLast ? "error" : "warn"](message, { ...about(this.#job), error });
    }
    return { verb: "nack", fields: { error: truncate(text, MAX_ERROR_BYTES), ...fields } };
  }

  /** Reports the outcome after those of the earlier jobs of its ordered batch. */
  async #reportInOrder(outcome: Outcome, sequence: Sequence): Promise<void> {
    const outcomes = (this.#orderedOutcomes = sequence.outcomes);
    // A job that middleware has kept from the handler follows all jobs of the call.
    const index = Math.min(sequence.indexOf(this.#job), sequence.size);
    let isUndone = true;
    try {
      if (outcome.verb === "nack") outcome = await this.#withFollowUpsIfDead(outcome);
      const offer = this.#offerOf(outcome);
      if (index < sequence.size) outcomes.offer(index, offer);
      const turn = outcomes.turn(index);
      if ((await this.#keeper.holdDuring(Promise.race([turn, outcomes.postponed]))) === "postponed")
        await this.#whilePostponed(undefined, () => turn);
      const followsUndone = await turn;
      const hasSucceeded = isSuccess(outcome);
      // If an earlier job runs again, this one must follow it again: an ack would leave A B A.
      const mustRunAgain = followsUndone && hasSucceeded && !outcomes.resultOf(index);
      if (mustRunAgain) outcome = UNHANDLED;
      // A released job regains its position whenever its release arrives, so the next job need not wait for the result.
      if (outcome.verb === "release") outcomes.endTurn(index, followsUndone);
      else if (offer && !outcomes.resultOf(index)) await outcomes.sendFrom(index, sequence.size, this.#worker);
      if (mustRunAgain) await this.#keeper.stop(true);
      if (!this.#keeper.isLost) await this.#report(outcome, false, outcomes.resultOf(index));
      isUndone = followsUndone || (hasSucceeded && !this.#isSuccessConfirmed);
    } finally {
      outcomes.endTurn(index, isUndone);
    }
  }

  #offerOf({ verb, fields }: Outcome): Offer | undefined {
    if (verb === "release" || this.#keeper.isLost || this.#call.resumable?.unsaved) return undefined;
    const item = encodeItem(this.#itemOf({ verb, fields }));
    return typeof item === "string" ? { verb, item } : undefined;
  }

  /**
   * Reports the outcome, unless it already has a result. If the cluster rejects its content, the attempt fails with that reason
   * instead of expiring.
   */
  async #report(outcome: Outcome, mayAddFollowUps = true, known?: LeaseResult): Promise<void> {
    if (outcome.verb === "nack" && mayAddFollowUps) outcome = await this.#withFollowUpsIfDead(outcome);
    let result = known ?? (await this.#sendWithState(outcome));
    if (isPostponed(result)) result = await this.#repeatPostponed(outcome, result);
    if (isPostponed(result) && outcome.fields.then) {
      if (this.#isCancelRequested) return this.#report(CANCELLED);
      await this.#keeper.stop(true);
      return this.#report({ verb: "release", fields: { reason: POSTPONED_REASON, started: true } });
    }
    if (outcome.fields.thenOnlyIfDead && isRejected(result)) {
      return this.#report(this.#withoutFollowUps(outcome, result.detail ?? result.code), false);
    }
    const subject = subjectOf(outcome);
    if (isRejected(result) && subject !== "release") {
      const error = new RaftQueueError(`The cluster rejected the job's ${subject}: ${result.detail ?? result.code}`);
      const dead = (subject === "nack" ? outcome.fields.dead === true : outcomeAction(result) === "failJob") || undefined;
      const failure = this.#failure(error, error.message, { dead });
      if (subject !== "nack") return this.#report(failure);
      result = await this.#sendWithState(failure);
    }
    const action = outcomeAction(result);
    this.#isSuccessConfirmed = action === "done" && isSuccess(outcome);
    // A released job is meant to run again, so it does not matter if it has already been leased again.
    if (action === "done" || (action === "drop" && outcome.verb === "release")) return;
    const reason = result.detail ?? result.status;
    this.#worker.logger.warn(
      `${this.#name} may run again, because its ${outcome.verb} was not confirmed: ${reason}`,
      about(this.#job),
    );
  }

  /** Only the cluster knows whether progress has reset the failures, so it decides whether the jobs are enqueued. */
  async #withFollowUpsIfDead(nack: Outcome): Promise<Outcome> {
    const jobs = this.#call.followUpsIfDead;
    const mayDie = nack.fields.dead || this.#job.failures + 1 >= this.#job.maxAttempts;
    if (!jobs?.length || !mayDie || this.#isCancelRequested) return nack;
    try {
      return { verb: "nack", fields: { ...nack.fields, then: await Promise.all(jobs), thenOnlyIfDead: true } };
    } catch (error) {
      return this.#withoutFollowUps(nack, describeError(error).split("\n")[0]);
    }
  }

  #withoutFollowUps({ verb, fields: { then, thenOnlyIfDead, ...fields } }: Outcome, reason: string | undefined): Outcome {
    this.#worker.logger.error(`The follow-up jobs of job ${this.#job.id} were rejected: ${reason}`, about(this.#job));
    const error = truncate(`The follow-up jobs were rejected: ${reason}\n${fields.error}`, MAX_ERROR_BYTES);
    return { verb, fields: { ...fields, error } };
  }

  /** Adds the unconfirmed resume state to a nack or a release. A state that the cluster rejects must not cost the outcome. */
  #sendWithState(outcome: Outcome, mayJoinLeaseRequest = true): Promise<LeaseResult> {
    const { verb, fields } = outcome;
    const unsaved = (verb === "nack" || verb === "release") && !fields.resumeState && this.#call.resumable?.unsaved;
    if (!unsaved) return this.#send(outcome, mayJoinLeaseRequest);
    return this.#send({ verb, fields: { ...fields, ...unsaved } }, mayJoinLeaseRequest).then((result) => {
      if (!isRejected(result) || result.pointer?.startsWith("/then")) return result;
      this.#worker.logger.warn(
        `The latest resume state of job ${this.#job.id} was discarded: ${result.detail ?? result.code}`,
        about(this.#job),
      );
      return this.#send(outcome, mayJoinLeaseRequest);
    });
  }

  /** Keeps the lease and repeats the outcome. The result is still postponed if the job is cancelled or the worker stops. */
  #repeatPostponed(outcome: Outcome, result: LeaseResult): Promise<LeaseResult> {
    const { aborting } = this.#worker;
    return this.#whilePostponed(result.detail, async () => {
      this.#orderedOutcomes?.onPostponed();
      while (isPostponed(result)) {
        await sleep(Math.max(result.retryAfterMs!, MIN_POSTPONEMENT_MS), aborting);
        if (aborting.aborted || this.#isCancelRequested) break;
        result = await this.#sendWithState(outcome, false);
      }
      return result;
    });
  }

  /** Keeps the lease during the action, without occupying a slot. */
  async #whilePostponed<T>(detail: string | undefined, action: () => Promise<T>): Promise<T> {
    const { postponed } = this.#worker;
    try {
      postponed.add(this.#job, detail);
      return await this.#keeper.holdDuring(action());
    } finally {
      postponed.remove(this.#job);
    }
  }

  #itemOf({ verb, fields }: Outcome): Record<string, unknown> {
    return { token: this.#job.lease.token, logs: verb === "release" ? undefined : this.#keeper.logs.finalBatch(), ...fields };
  }

  /** Giving up would waste completed work, so an outcome is repeated for as long as it can still count. */
  async #send({ verb, fields }: Outcome, mayJoinLeaseRequest = true): Promise<LeaseResult> {
    const { leases, pendingOutcomes, deadline } = this.#worker;
    const patch = this.#call.resumable?.asPatch(fields);
    if (patch) {
      const result = await this.#send({ verb, fields: patch }, mayJoinLeaseRequest);
      // As for an extension, only the rejection of the whole state counts.
      if (result.status !== "invalid") return result;
    }
    const item = this.#itemOf({ verb, fields });
    let carried: LeaseResult | undefined;
    if (mayJoinLeaseRequest && verb !== "release") {
      const json = encodeItem(item);
      carried = typeof json === "string" ? await pendingOutcomes.add(verb, json) : json;
    }
    if (carried && isDefinite(carried)) return carried;
    for (let round = 0; ; round++) {
      const result = await leases.send(verb, item, deadline);
      if (isDefinite(result) || deadline.aborted || this.#keeper.isAbandoned) return result;
      // A cluster that rejects the token still responds, so the lease would never count as abandoned.
      if (result.code === "unauthorized" && (this.#keeper.hasExpired || this.#worker.hasFailed())) return result;
      await sleep(backoffMs(round, 100, 2_000), deadline);
    }
  }
}
