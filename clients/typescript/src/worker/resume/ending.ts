import { JobInterruptedError, PermanentError, StepError } from "../../errors.js";
import type { Scopes } from "./scopes.js";
import { isPermanent } from "./step-errors.js";
import { tolerateUnhandled } from "./unhandled.js";

/** Code that keeps making calls after its run has ended is taken for an endless retry loop, with or without a delay. */
const MAX_LATE_CALLS = 10_000;
const MAX_SLOW_LATE_CALLS = 10;
const SLOW_LOOP_MS = 30_000;

interface Reason {
  error: unknown;
  /** Middleware may replace the error of a handler or a step. */
  source: "library" | "handler" | "step";
  step?: string;
  /** What calls throw instead of `error`. */
  control?: JobInterruptedError;
}

/** Records why a run must end, so that catching the error does not change that. */
export class Ending {
  isFinished = false;
  readonly #scopes: Scopes;
  readonly #stopping: AbortSignal;
  readonly #signal: AbortSignal;
  #reason: Reason | undefined;
  #lateCalls: { count: number; since: number } | undefined;

  constructor(scopes: Scopes, stopping: AbortSignal, signal: AbortSignal) {
    this.#scopes = scopes;
    this.#stopping = stopping;
    this.#signal = signal;
  }

  /** Why the job cannot succeed in this run. The handler's own error does not count, because middleware may catch it. */
  get decision(): Reason | undefined {
    return this.#reason?.source === "handler" ? undefined : this.#reason;
  }

  get hasBegun(): boolean {
    return this.#reason !== undefined || this.#signal.aborted;
  }

  /** Whether even the steps that have already been called must neither start nor return. */
  get stopsCalledSteps(): boolean {
    return this.isFinished || (this.#hasFailed && this.#reason!.source === "library");
  }

  get hasHandlerFailedPermanently(): boolean {
    return this.#reason?.source === "handler" && isPermanent(this.#reason.error);
  }

  get #hasFailed(): boolean {
    return this.#reason !== undefined && !(this.#reason.error instanceof JobInterruptedError);
  }

  /** Only the first reason counts. */
  begin(error: unknown): void {
    this.#reason ??= { error, source: "library" };
  }

  failHandler(error: unknown): void {
    this.#reason ??= { error, source: "handler", control: new JobInterruptedError("ended") };
  }

  /** Fails the attempt with an error that is not final. Returns the error for the step's caller. */
  failStep(step: string, error: unknown): unknown {
    const control = new JobInterruptedError("retrying", { cause: error });
    if (!this.#hasFailed) this.#reason = { error, source: "step", step, control };
    return this.interrupt();
  }

  finish(): void {
    this.isFinished = true;
    this.begin(new Error("A step, cursor or wait was used after its run had ended. Await every call."));
  }

  throwIfEnding(): void {
    if (this.#stopping.aborted) this.begin(new JobInterruptedError("shutdown"));
    if (this.hasBegun) throw this.interrupt();
  }

  /** A failure takes precedence over an interruption and a step's error, because the next run would only repeat it. */
  fail(error: unknown): unknown {
    if (!this.#hasFailed || this.#reason!.source === "step") this.#reason = { error, source: "library" };
    return this.interrupt(error);
  }

  /** Fails the job permanently, because the handler uses a pattern that could not be resumed correctly. */
  reject(problem: string, remedy: string): unknown {
    return this.fail(new PermanentError(`${problem} ${remedy}`));
  }

  orFail<T>(action: () => T): T {
    try {
      return action();
    } catch (error) {
      throw this.fail(error);
    }
  }

  /** Marks the calling code as incomplete, and returns the error with which to stop it. */
  interrupt(error: unknown = this.#reason ? (this.#reason.control ?? this.#reason.error) : this.#signal.reason): unknown {
    for (const scope of [this.#scopes.handler, ...this.#scopes.enclosing]) scope.interruption ??= { error };
    return tolerateUnhandled(error);
  }

  /** Makes a call for the handler. The call of an endless retry loop never completes, and the run ends without that code. */
  expose<T>(call: () => Promise<T>): Promise<T> {
    const scope = this.#scopes.current;
    const stop = scope.interruption ?? scope.timeout;
    if ((stop || scope.hasEnded) && this.#countLateCall()) {
      if (stop) scope.abandon?.(stop.error);
      return new Promise(() => {});
    }
    const exposed: Promise<T> = new Promise<T>((resolve) => resolve(call())).catch((error) => {
      // The handler may await this call later or never. That must not crash the process, and these errors are already recorded.
      if (this.hasBegun || error instanceof StepError || error instanceof JobInterruptedError) {
        tolerateUnhandled(error);
        exposed.catch(() => {});
      }
      throw error;
    });
    return exposed;
  }

  /** Returns whether there have been too many. */
  #countLateCall(): boolean {
    const calls = (this.#lateCalls ??= { count: 0, since: performance.now() });
    return ++calls.count > (performance.now() - calls.since > SLOW_LOOP_MS ? MAX_SLOW_LATE_CALLS : MAX_LATE_CALLS);
  }
}
