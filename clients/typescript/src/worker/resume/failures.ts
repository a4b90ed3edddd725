import { StepError } from "../../errors.js";
import { truncate } from "../../wire.js";
import { describeError } from "../logging.js";
import type { Scope, Scopes } from "./scopes.js";
import { describe, nameOf, type Key, type ResumeState, type StoredFailure } from "./state.js";
import { findStepError, isPermanent } from "./step-errors.js";

/** Leaves room for a note in the job's error, which is truncated. */
const MAX_HEADLINE_BYTES = 2_000;

/** The final errors of steps that one run has given to its handler. */
export class Failures {
  readonly #state: ResumeState;
  readonly #scopes: Scopes;
  /** The tick and the receiver of each delivery, by step. */
  readonly #delivered = new Map<string, { tick: number; scope: Scope }>();
  /** The stacks of the errors that became final in this run, by step. */
  readonly #stacks = new Map<string, string>();

  constructor(state: ResumeState, scopes: Scopes) {
    this.#scopes = scopes;
    this.#state = state;
  }

  /** Keeps and returns the stack of the error that has caused a step's failure. */
  keepStack(name: string, error: unknown): string {
    const stack = (error instanceof StepError && this.#stacks.get(error.step)) || describeError(error);
    this.#stacks.set(name, stack);
    return stack;
  }

  /** Builds the error from the stored record, so that it is the same in every run. */
  deliver(name: string, failure: StoredFailure, scope: Scope): StepError {
    this.#delivered.set(name, { tick: this.#scopes.tick(), scope });
    scope.failedAtMs = performance.now();
    scope.runningAtFailure = [...scope.running].filter((step) => step.isStep && !step.isReplay);
    return new StepError(name, failure.type, failure.message, failure.details);
  }

  /** Records that the handler has acted on the errors that it has received, so that they are never forgotten. */
  markContinued(state = this.#state): void {
    let latest = 0;
    for (const [name, { tick }] of this.#delivered) {
      if (this.#mark(name, state)) latest = tick;
      else this.#delivered.delete(name);
    }
    if (latest > 0) this.markPending(latest, state);
  }

  /** Numbers a call above the failed steps whose errors its caller has received, for a retry from one of them. */
  numberCall(key: Key, state = this.#state): void {
    const numberOf = (each: Key) => Number(state.get("after", each) ?? 0);
    for (const [name, { scope }] of this.#delivered) {
      if (!state.has("failures", name) || (scope.key && !this.#scopes.enclosing.includes(scope))) continue;
      if (numberOf(key) <= numberOf(`step:${name}`)) state.set("after", key, numberOf(`step:${name}`) + 1);
    }
  }

  /** The handler may also have compensated for the steps that were pending when it received an error at `tick`. */
  markPending(tick: number, state = this.#state): void {
    for (const step of this.#scopes.concurrentSteps) {
      if (step.startedAt > tick) continue;
      step.isContinued = true;
      this.#mark(nameOf(step.key!), state);
    }
  }

  /** Returns whether the step has a failure. */
  #mark(name: string, state: ResumeState): boolean {
    const failure = this.#get(name);
    if (failure && !failure.continued) state.set("failures", name, { ...failure, continued: true });
    return failure !== undefined;
  }

  /** Lets an operator's retry run the failed steps again, unless the handler has acted on their errors. */
  resetForRetry(): void {
    for (const name of this.#state.names("attempts")) this.#state.delete("attempts", name);
    for (const name of this.#state.names("failures")) {
      if (!this.#get(name)!.continued) this.#state.deleteStepHistory(name);
    }
  }

  /** Returns the text of the job's error. `failedStep` is the step whose error was not final and has ended the run. */
  explain(error: unknown, failedStep: string | undefined): string {
    const stepError = findStepError(error);
    if (stepError) return this.#explainFinal(error, stepError);
    const text = describeError(error);
    if (isPermanent(error)) return text;
    if (failedStep !== undefined) {
      return withNote(
        text,
        `The ${describe("steps", failedStep)} failed and will be retried. Steps in catch and finally blocks run only once its ` +
          "error is final: throw a PermanentError, or set the step's attempts or finalErrors option.",
      );
    }
    const caught = [...this.#delivered.keys()].findLast((name) => this.#get(name));
    if (caught === undefined) return text;
    return withNote(
      text,
      `Further attempts get the same StepError from ${describe("steps", caught)}. ` +
        "To end the job, rethrow that error or pass it as the cause.",
    );
  }

  #explainFinal(error: unknown, { step, type, message }: StepError): string {
    const summary = `The ${describe("steps", step)} failed permanently: ${type}: ${message}`;
    const isKept = (name: string): boolean => {
      const failure = this.#get(name);
      const inner = ((this.#state.get("contains", `step:${name}`) ?? []) as Key[]).filter((key) => key.startsWith("step:"));
      return failure?.type === type && failure.message === message && (failure.continued || inner.map(nameOf).some(isKept));
    };
    const retry = isKept(step)
      ? "The handler has continued since, so a retry gets the same error. If it has compensated, enqueue a new job. " +
        "Otherwise, use 'raftqueue job retry ID --from-step NAME'."
      : "A retry of the job runs the step again.";
    const note = `The handler receives a StepError instead of the original class, so test its type. ${retry}`;
    const stack = this.#stacks.has(step) ? `\nCaused by: ${this.#stacks.get(step)}` : "";
    if (error instanceof StepError) return withNote(`StepError: ${summary}${stack}`, note);
    return withNote(describeError(error) + stack, `${truncate(summary, MAX_HEADLINE_BYTES / 2)}\n${note}`);
  }

  #get(name: string): StoredFailure | undefined {
    return this.#state.get("failures", name) as StoredFailure | undefined;
  }
}

function withNote(text: string, note: string): string {
  return text.replace(/^.*/, (headline) => `${truncate(headline, MAX_HEADLINE_BYTES)}\n${note}`);
}
