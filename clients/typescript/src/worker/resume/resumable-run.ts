import { JobInterruptedError } from "../../errors.js";
import type { ReceiveOptions } from "../../types/messages.js";
import type { ChildJobs, Cursor, ExternalOptions, StepOptions } from "../../types/steps.js";
import type { RunningJob } from "../../types/worker.js";
import { openCursor } from "./cursors.js";
import { Ending } from "./ending.js";
import { Events } from "./events.js";
import { Receives } from "./receives.js";
import { Resumption, type RunInputs } from "./resumption.js";
import { Scopes } from "./scopes.js";
import { describeKey, hasEntries, ResumeState, type Section } from "./state.js";
import { runStep, type StepAction } from "./steps.js";
import { Suspension } from "./suspension.js";
import { Waits } from "./waits.js";
import { StateWriter } from "./writer.js";

interface Parts {
  run: Resumption;
  suspension: Suspension;
  waits: Waits;
  events: Events;
  receives: Receives;
}

/** The steps, cursors and waits of one run. It reads the state on first use, because other code may have written it. */
export class ResumableRun {
  readonly #inputs: RunInputs;
  readonly #scopes = new Scopes();
  readonly #ending: Ending;
  #parts: Parts | undefined;
  #hasReportedStep = false;

  /** `followUps` is the number of follow-up jobs that the handler has already added. */
  constructor(inputs: RunInputs, followUps = 0) {
    this.#scopes.handler.followUps = followUps;
    this.#scopes.handler.abandon = inputs.abandon;
    this.#inputs = inputs;
    this.#ending = new Ending(this.#scopes, inputs.worker.stopping, inputs.signal);
  }

  get hasProgressed(): boolean {
    return this.#parts?.run.state.hasProgressed ?? false;
  }

  get unsaved(): StateWriter["unsaved"] {
    return this.#parts?.run.writer.unsaved;
  }

  asPatch(fields: Record<string, unknown>): Record<string, unknown> | undefined {
    return this.#parts?.run.writer.asPatch(fields);
  }

  /** The messages that a reschedule drops, if there are any. */
  get readMessages(): { name: string; count: number }[] | undefined {
    const counts = this.#has("receives") ? [...this.#open().receives.readCounts] : [];
    return counts.length > 0 ? counts.map(([name, count]) => ({ name, count })) : undefined;
  }

  /** Describes the error that has ended the run, and what it means for the job's steps. */
  explain(error: unknown): string | undefined {
    const { decision } = this.#ending;
    return decision?.source === "library" ? undefined : this.#parts?.run.failures.explain(error, decision?.step);
  }

  /** Prepares the state of a job that is about to die for an operator's retry. */
  resetForRetry(): void {
    this.forgetTimeouts({ isSnoozed: false });
    if (!this.#has("failures", "attempts")) return;
    const { writer, failures } = this.#open().run;
    writer.change(() => failures.resetForRetry());
  }

  forgetTimeouts({ isSnoozed = true } = {}): void {
    const run = this.#parts?.run;
    run?.writer.change(() => run.timeouts.forget(isSnoozed));
  }

  waitingRelease(): Record<string, unknown> | undefined {
    return this.#parts?.suspension.release();
  }

  /** Throws the error that prevents a success whatever the handler and the middleware do, if there is one. */
  throwIfDecided(): void {
    if (this.#ending.decision) throw this.#ending.decision.error;
  }

  /** Waits for the overtaken steps of a handler that has returned, and throws if its outcome must not be reported. */
  async complete(isSnoozed: boolean, isRescheduled: boolean): Promise<void> {
    if (!this.#parts?.run.suspending || this.#ending.decision?.source === "step") this.throwIfDecided();
    if (!this.#parts && !this.#has("waits", "receives", "steps", "failures")) return;
    const { run } = this.#open();
    run.requireComplete(this.#scopes.handler);
    if (!isSnoozed) run.unreached.requireNoneAtReturn(isRescheduled);
    await this.#scopes.handler.end();
    this.throwIfDecided();
  }

  warnOfUnreplayedSteps(): void {
    const names = this.#parts?.run.names.unreplayedSteps.map((name) => JSON.stringify(name)).join(", ");
    if (!names) return;
    const text =
      `The handler succeeded without replaying these stored steps: ${names}. ` +
      "Unless its code has changed, it took another branch than an earlier run. Decide branches and races inside a step.";
    this.#parts!.run.warn(text);
  }

  requireNoStoredSteps(): void {
    if (!this.#has("steps", "failures")) return;
    throw this.#ending.reject(
      "The handler called reschedule after a step, so the next run would repeat every step.",
      "Use snooze or sleep to continue later with the stored steps, or pass startOver: true to repeat them.",
    );
  }

  /** Ends a run whose handler or middleware threw `error`, waits for its steps, and returns the error of the outcome. */
  async settle(error: unknown): Promise<unknown> {
    this.#ending.failHandler(error);
    await this.#scopes.handler.awaitSteps();
    const { decision } = this.#ending;
    if (decision?.source === "step") {
      // Middleware that has received the step's error may replace it with another failure.
      if (this.#hasReportedStep && !(error instanceof JobInterruptedError)) return error;
      this.#hasReportedStep = true;
    }
    return decision ? decision.error : error;
  }

  finish(): void {
    this.#ending.finish();
    this.#parts?.run.writer.stop();
  }

  /** Replaces a settled run with one that resumes from its state under the same lease. */
  restart(): ResumableRun {
    this.throwIfDecided();
    this.#ending.finish();
    const next = new ResumableRun(this.#inputs);
    if (this.#parts) next.#open(this.#parts.run.writer);
    return next;
  }

  /** Makes `error` the outcome, and returns it. */
  fail(error: unknown): unknown {
    return this.#ending.fail(error);
  }

  requireOutsideSteps(call: string): void {
    const key = this.#scopes.enclosing.at(-1)?.key;
    if (!key) return;
    const problem = `${call} was called inside ${describeKey(key)}, so a run that skips that code would lose it.`;
    throw this.#ending.reject(problem, `Call it after ${describeKey(key)}.`);
  }

  recordFollowUp(): void {
    this.requireOutsideSteps("followUp");
    this.#scopes.handler.followUps++;
  }

  step(name: string, action: StepAction, options?: StepOptions): Promise<any> {
    return this.#call(({ run }) => runStep(run, name, action, options));
  }

  sleep(name: string, durationMs: number): Promise<void> {
    return this.#call(({ suspension }) => suspension.sleep(name, durationMs));
  }

  receive(name: string, messageName: string, options: ReceiveOptions): Promise<any> {
    return this.#call(({ receives }) => receives.receive(name, messageName, options));
  }

  cursor(name: string, initial: unknown): Cursor<any> {
    return openCursor(this.#open().run, name, initial);
  }

  createExternal(name: string, options: ExternalOptions = {}): Promise<string> {
    return this.#call(({ events }) => events.create(name, options));
  }

  waitForJobs(parent: RunningJob, name: string, jobs: ChildJobs, onFailure: "die" | "run" | undefined): Promise<any[]> {
    return this.#call(({ waits }) => waits.forJobs(parent, name, jobs, onFailure));
  }

  waitForEvent(name: string, id: string): Promise<any> {
    return this.#call(async ({ waits, events }) => {
      const outcome = await waits.forEvent(name, id);
      if (outcome.reason === "expired") events.onExpired(id);
      return outcome;
    });
  }

  #call<T>(action: (parts: Parts) => Promise<T>): Promise<T> {
    return this.#ending.expose(() => action(this.#open()));
  }

  #has(...sections: Section[]): boolean {
    return hasEntries(this.#parts?.run.state.toJSON() ?? this.#inputs.job.resumeState, ...sections);
  }

  #open(writer?: StateWriter): Parts {
    if (this.#parts) return this.#parts;
    const { job, keeper } = this.#inputs;
    writer ??= this.#ending.orFail(() => new StateWriter(new ResumeState(job.resumeState), keeper));
    const run = new Resumption(this.#inputs, this.#scopes, this.#ending, writer);
    const suspension = new Suspension(run);
    return (this.#parts = {
      run,
      suspension,
      waits: new Waits(run, suspension),
      events: new Events(run),
      receives: new Receives(run, suspension),
    });
  }
}
