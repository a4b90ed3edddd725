import type { ChildJobs, Cursor, ExternalOptions } from "../../types/steps.js";
import type { RunningJob } from "../../types/worker.js";
import { openCursor } from "./cursors.js";
import { Ending } from "./ending.js";
import { Events } from "./events.js";
import { Resumption, type RunInputs } from "./resumption.js";
import { Scopes } from "./scopes.js";
import { describeKey, hasWaits, ResumeState } from "./state.js";
import { runStep } from "./steps.js";
import { Waits } from "./waits.js";
import { StateWriter } from "./writer.js";

interface Parts {
  run: Resumption;
  waits: Waits;
  events: Events;
}

/** The steps, cursors and waits of one run. It reads the state on first use, because other code may have written it. */
export class ResumableRun {
  readonly #inputs: RunInputs;
  readonly #scopes = new Scopes();
  readonly #ending: Ending;
  #parts: Parts | undefined;

  /** `followUps` is the number of follow-up jobs that the handler has already added. */
  constructor(inputs: RunInputs, followUps = 0) {
    this.#scopes.handler.followUps = followUps;
    this.#inputs = inputs;
    this.#ending = new Ending(this.#scopes, inputs.worker.stopping, inputs.signal);
  }

  get hasProgressed(): boolean {
    return this.#parts?.run.state.hasProgressed ?? false;
  }

  get unsaved(): StateWriter["unsaved"] {
    return this.#parts?.run.writer.unsaved;
  }

  /** A sentence to add to the error that the handler threw. */
  get failureNote(): string | undefined {
    return this.#ending.decision ? undefined : this.#parts?.run.failures.note;
  }

  waitingRelease(): Record<string, unknown> | undefined {
    return this.#parts?.waits.release();
  }

  /** Throws the error that decides the outcome whatever the handler and the middleware do, if there is one. */
  throwIfDecided(): void {
    if (this.#ending.decision) throw this.#ending.decision.error;
  }

  /** Throws if the job must not succeed, although its handler has returned. */
  requireComplete(): void {
    if (!this.#parts?.run.suspending) this.throwIfDecided();
    if (!this.#parts && !hasWaits(this.#inputs.job.resumeState)) return;
    const { run, waits } = this.#open();
    run.requireComplete(this.#scopes.handler);
    waits.requireAllVisited();
  }

  /** Ends a run whose handler threw `error`, waits for its steps, and returns the error that decides the outcome. */
  async settle(error: unknown): Promise<unknown> {
    const run = this.#parts?.run;
    if (!this.#ending.hasBegun) run?.failures.forget(this.#scopes.handler, error);
    this.#ending.begin(error, true);
    await run?.settle(this.#scopes.handler);
    return this.#ending.decision ? this.#ending.decision.error : error;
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

  step(name: string, action: () => unknown): Promise<any> {
    return this.#call(({ run }) => runStep(run, name, action));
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
    return this.#ending.expose(new Promise((resolve) => resolve(action(this.#open()))));
  }

  #open(writer?: StateWriter): Parts {
    if (this.#parts) return this.#parts;
    const { job, keeper } = this.#inputs;
    writer ??= this.#ending.orFail(() => new StateWriter(new ResumeState(job.resumeState), keeper));
    const run = new Resumption(this.#inputs, this.#scopes, this.#ending, writer);
    return (this.#parts = { run, waits: new Waits(run), events: new Events(run) });
  }
}
