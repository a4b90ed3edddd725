import { JobInterruptedError, PermanentError } from "../../errors.js";
import type { Scopes } from "./scopes.js";

/** Records why a run must end, so that catching the error does not change that. */
export class Ending {
  isFinished = false;
  readonly #scopes: Scopes;
  readonly #stopping: AbortSignal;
  readonly #signal: AbortSignal;
  #reason: { error: unknown; isFromHandler?: boolean } | undefined;

  constructor(scopes: Scopes, stopping: AbortSignal, signal: AbortSignal) {
    this.#scopes = scopes;
    this.#stopping = stopping;
    this.#signal = signal;
  }

  /** The error that decides the outcome. An error that the handler threw does not, because middleware may replace it. */
  get decision(): { error: unknown } | undefined {
    return this.#reason?.isFromHandler ? undefined : this.#reason;
  }

  get hasBegun(): boolean {
    return this.#reason !== undefined || this.#signal.aborted;
  }

  get hasFailed(): boolean {
    return this.#reason !== undefined && !(this.#reason.error instanceof JobInterruptedError);
  }

  /** Only the first reason counts. */
  begin(error: unknown, isFromHandler = false): void {
    this.#reason ??= { error, isFromHandler };
  }

  finish(): void {
    this.isFinished = true;
    this.begin(new Error("A step, cursor or wait was used after its run had ended. Await every call."));
  }

  throwIfEnding(): void {
    if (this.#stopping.aborted) this.begin(new JobInterruptedError("shutdown"));
    if (this.hasBegun) throw this.interrupt();
  }

  /** A failure takes precedence over an interruption, because the next run would only repeat it. */
  fail(error: unknown): unknown {
    if (!this.hasFailed) this.#reason = { error };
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
  interrupt(error: unknown = this.#reason ? this.#reason.error : this.#signal.reason): unknown {
    for (const scope of [this.#scopes.handler, ...this.#scopes.enclosing]) scope.interruption ??= { error };
    return error;
  }

  /** The end of a run rejects all concurrent calls, but a handler stops at the first. The others must not crash the process. */
  expose<T>(promise: Promise<T>): Promise<T> {
    const exposed: Promise<T> = promise.catch((error) => {
      if (this.hasBegun) exposed.catch(() => {});
      throw error;
    });
    return exposed;
  }
}
