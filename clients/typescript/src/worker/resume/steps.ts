import { after, deferred, nextTurn, onAbort } from "../../async.js";
import { JobInterruptedError } from "../../errors.js";
import type { StepContext, StepOptions } from "../../types/steps.js";
import { holdOf, recordHolds, recordStep } from "./holds.js";
import { requireValidStep } from "./options.js";
import type { Resumption } from "./resumption.js";
import type { Scope } from "./scopes.js";
import { describeKey, nameOf, type Key, type StoredFailure } from "./state.js";
import { isDeclaredFinal, isPermanent, recordOf } from "./step-errors.js";
import { tolerateUnhandled } from "./unhandled.js";

const MAX_STACK_LENGTH = 2_000;
const MAX_WAIT_SECONDS = 60;

export type StepAction = (context: StepContext) => unknown;

/** Runs `action` unless the step has a stored result or final error, and then delivers what is stored. */
export async function runStep(run: Resumption, name: string, action: StepAction, options: StepOptions = {}): Promise<unknown> {
  const { state, scopes, failures, ending } = run;
  const { key, scope: caller } = run.claim("step", name);
  ending.orFail(() => requireValidStep(describeKey(key), action, options));
  const isStored = state.has("steps", name) || state.has("failures", name);
  if (isStored) run.names.skipContent(key);
  else {
    // A shutdown refuses the step, but it may act on the winner of a race, which the next run must keep.
    if (run.inputs.worker.stopping.aborted && !ending.hasBegun) recordHolds(run, caller);
    ending.throwIfEnding();
    run.recordBranch(() => failures.markContinued());
    run.change(() => failures.numberCall(key));
  }
  const scope = scopes.open(key);
  scope.isReplay = isStored;
  try {
    recordStep(run, scope);
    if (!isStored) await new StepAttempt(run, scope, options).run(action);
    const rank = state.get("order", name) as number | undefined;
    const hold = holdOf(run, scope);
    // Without a rank, the step still stays pending while the other steps of its race are called.
    await (rank === undefined ? hold : run.gate.turnOf(rank, hold));
    // After a hold that was cut short, the outcome could send the handler into the wrong branch.
    if (hold) ending.throwIfEnding();
    scope.parent!.beginReaction();
    scope.parent!.deliveredAt = scopes.tick();
    const failure = state.get("failures", name) as StoredFailure | undefined;
    if (failure?.continued) run.recordBranch(() => failures.markPending(scopes.tick()));
    if (failure) throw failures.deliver(name, failure, scope.parent!);
    return state.get("steps", name);
  } finally {
    scopes.close(scope);
  }
}

/** One execution of a step's body. It stores a result or a final error, or else ends the run. */
class StepAttempt {
  readonly #run: Resumption;
  readonly #scope: Scope;
  readonly #key: Key;
  readonly #name: string;
  readonly #options: StepOptions;
  readonly #followsProgress: boolean;
  #startedAt = 0;

  constructor(run: Resumption, scope: Scope, options: StepOptions) {
    this.#run = run;
    this.#scope = scope;
    this.#key = scope.key!;
    this.#name = nameOf(this.#key);
    this.#options = options;
    this.#followsProgress = run.state.hasProgressed;
  }

  async run(action: StepAction): Promise<void> {
    const { gate, writer, ending, inputs, scopes, unreached } = this.#run;
    const isTopLevel = scopes.enclosing.length === 0;
    const { running, runningAtFailure } = this.#scope.parent!;
    const predecessors = runningAtFailure.filter((step) => running.has(step) && !scopes.enclosing.includes(step));
    if (gate.mayReplay) await gate.afterReplays();
    if (isTopLevel && !this.#options.addedLater && unreached.find()) await unreached.awaitNone(this.#key);
    if (predecessors.length > 0) await this.#waitFor(predecessors);
    if (writer.hasUnsavedBranch) await writer.save();
    if (inputs.signal.aborted || ending.stopsCalledSteps) ending.throwIfEnding();
    this.#throwIfEnclosingTimedOut();
    this.#startedAt = performance.now();
    const outcome = await scopes.within(this.#scope, () => this.#runBody(action));
    this.#throwIfEnclosingTimedOut();
    if ("result" in outcome) this.#recordResult(outcome.result);
    else await this.#recordError(outcome.error);
    await writer.save();
    // Another step may have been called during the write.
    if (this.#needsRank) {
      this.#run.change(() => this.#recordEnd());
      await writer.save();
    }
    if (inputs.keeper.isLost || ending.stopsCalledSteps) ending.throwIfEnding();
  }

  /** Keeps a refund from overtaking its charge. The wait is bounded, because the charge may await this step. */
  async #waitFor(predecessors: Scope[]): Promise<void> {
    const parent = this.#scope.parent!;
    const overdue = deferred();
    const cleanups = [
      after(Math.max(0, parent.failedAtMs + MAX_WAIT_SECONDS * 1000 - performance.now()), overdue.resolve),
      onAbort(parent.signal ?? this.#run.inputs.signal, overdue.resolve),
    ];
    await Promise.race([Promise.all(predecessors.map((step) => step.closed.promise)), overdue.promise]);
    for (const cleanup of cleanups) cleanup();
    // A predecessor that has failed the attempt runs again, so this step must wait in the next run.
    this.#run.ending.throwIfEnding();
    this.#throwIfEnclosingTimedOut();
    const running = predecessors.find((step) => parent.running.has(step));
    if (!running) return;
    const overlap = `The ${describeKey(this.#key)} starts beside the ${describeKey(running.key!)}`;
    this.#run.warn(`${overlap}, which is still running ${MAX_WAIT_SECONDS} s after a final error.`);
  }

  /** Throws if the body was interrupted, which is not an error of the step. */
  async #runBody(action: StepAction): Promise<{ result: unknown } | { error: unknown }> {
    const { ending, inputs } = this.#run;
    const scope = this.#scope;
    const stopTimeout = this.#startTimeout();
    let outcome;
    try {
      outcome = { result: await scope.call(() => action({ signal: scope.signal! })) };
      // The step may have returned early because it saw the signal.
      if (inputs.signal.aborted || ending.isFinished) ending.throwIfEnding();
    } catch (error) {
      if (error instanceof JobInterruptedError) ending.interrupt(error);
      else if (inputs.signal.aborted || ending.isFinished) ending.interrupt();
      outcome = { error };
    }
    await scope.end();
    stopTimeout();
    if (scope.interruption) throw scope.interruption.error;
    // A late result may be partial, and a late error is usually caused by the signal.
    return scope.timeout ?? outcome;
  }

  /** That timeout is the error of the enclosing step, so this step records nothing. */
  #throwIfEnclosingTimedOut(): void {
    const { timeout } = this.#scope.parent!;
    if (timeout) throw timeout.error;
  }

  /** Gives the step its signal, and returns a function that cancels the timeout. */
  #startTimeout(): () => void {
    const scope = this.#scope;
    const outer = (scope.signal = scope.parent!.signal ?? this.#run.inputs.signal);
    const { timeoutMs } = this.#options;
    if (timeoutMs === undefined) return () => {};
    const controller = new AbortController();
    scope.signal = controller.signal;
    const ended = deferred();
    const cancel = after(timeoutMs, () => {
      const error = new DOMException(`The ${describeKey(this.#key)} timed out after ${timeoutMs} ms.`, "TimeoutError");
      scope.ownTimeout = { error };
      this.#run.inputs.watchStep?.(describeKey(this.#key), ended.promise);
      controller.abort(tolerateUnhandled(error));
    });
    const unsubscribe = onAbort(outer, () => controller.abort(outer.reason));
    return () => {
      cancel();
      ended.resolve();
      unsubscribe();
    };
  }

  #recordResult(result: unknown): void {
    this.#run.change(() => {
      this.#run.names.complete(this.#key, this.#scope);
      this.#recordEnd();
      this.#run.state.set("steps", this.#name, result);
    });
    this.#log("succeeded");
  }

  async #recordError(error: unknown): Promise<void> {
    const { state, names, failures, ending } = this.#run;
    const { attempts = Infinity } = this.#options;
    const record = ending.orFail(() => recordOf(error));
    const summary = `: ${record.type}: ${record.message}`;
    const attempt = Number(state.get("attempts", this.#name) ?? 0) + 1;
    if (isPermanent(error) || isDeclaredFinal(error, this.#options) || attempt >= attempts || this.#isLastAttemptOfJob) {
      this.#run.change(() => {
        // The inner failures are kept, because an operator's retry may run this body again after it has compensated for them.
        names.contain(this.#key, this.#scope);
        this.#recordEnd();
        state.addFailure(this.#name, this.#scope.isContinued ? { ...record, continued: true } : record);
      });
      // The handler may never await this step.
      this.#run.inputs.warn?.(`The ${describeKey(this.#key)} failed permanently${summary}`);
      return this.#log("failed permanently", `${summary}\n${failures.keepStack(this.#name, error).slice(0, MAX_STACK_LENGTH)}`);
    }
    if (attempts !== Infinity) this.#run.change(() => state.set("attempts", this.#name, attempt));
    this.#log("failed", summary);
    // The handler may not have called the other steps of its Promise.all yet.
    await nextTurn();
    await this.#run.gate.afterReplays();
    throw ending.failStep(this.#name, error);
  }

  /** The final error of a concurrent step does not count as progress here, so that all steps of a last attempt are final. */
  get #isLastAttemptOfJob(): boolean {
    if (this.#run.ending.hasHandlerFailedPermanently) return true;
    const { failures, maxAttempts } = this.#run.inputs.job;
    const { state } = this.#run;
    const hasInnerCalls = this.#scope.uses.length > 0;
    const hasProgressed = hasInnerCalls ? state.hasProgressed : this.#followsProgress || state.hasNewResults;
    return (hasProgressed ? 0 : failures) + 1 >= maxAttempts;
  }

  get #needsRank(): boolean {
    const { state } = this.#run;
    return (this.#scope.hasOverlapped || state.has("holds", this.#name)) && !state.has("order", this.#name);
  }

  #recordEnd(): void {
    const { state, gate } = this.#run;
    state.delete("attempts", this.#name);
    if (this.#needsRank) state.set("order", this.#name, gate.nextRank());
  }

  #log(outcome: string, suffix = ""): void {
    this.#run.log(this.#key, `${outcome} after ${Math.round(performance.now() - this.#startedAt)} ms${suffix}`);
  }
}
