import { nextTurn } from "../../async.js";
import type { SendOptions } from "../../enqueuer.js";
import { JobInterruptedError, PermanentError } from "../../errors.js";
import type { Dependency } from "../../types/jobs.js";
import type { ChildJob, Cursor, ExternalOptions } from "../../types/steps.js";
import type { RunningJob } from "../../types/worker.js";
import { byteLength } from "../../wire.js";
import type { WorkerContext } from "../context.js";
import { encodeFollowUp, prepareFollowUp } from "../follow-ups.js";
import type { LeasedJob } from "../leases.js";
import { RunningSteps, type RunningStep } from "./running-steps.js";
import { describe, ResumeState, serialize, type Section, type WaitRange } from "./state.js";
import { StateWriter, type StateKeeper } from "./writer.js";

const KEEP_EXTERNAL_MS = 14 * 86_400_000;
const MAX_KEY_BYTES = 256;

/** How long a loop may advance a cursor before the event loop gets a turn to extend leases and to receive signals. */
const TIME_SLICE_MS = 10;

type RunContext = Pick<WorkerContext, "client" | "enqueuer" | "pipeline" | "stopping" | "deadline">;

interface Wait {
  then?: unknown;
  dependsOn: string[];
  onDependencyFailure?: "die" | "run";
}

/** The steps, cursors and waits of one run. It records why the run must end, so that catching the error does not change that. */
export class ResumableRun {
  readonly #worker: RunContext;
  readonly #job: LeasedJob;
  readonly #keeper: StateKeeper;
  readonly #signal: AbortSignal;
  readonly #usedNames = new Set<string>();
  readonly #running = new RunningSteps();
  readonly #unsettled = new Set<Promise<unknown>>();
  #opened: { state: ResumeState; writer: StateWriter } | undefined;
  #ending: { error: unknown } | undefined;
  /** The ending, if it is only an error that the handler threw. Middleware may replace such an error. */
  #thrown: { error: unknown } | undefined;
  #wait: (Wait & { name: string }) | undefined;
  #isFinished = false;
  #yieldAt = 0;

  constructor(worker: RunContext, job: LeasedJob, keeper: StateKeeper, signal: AbortSignal) {
    this.#worker = worker;
    this.#job = job;
    this.#keeper = keeper;
    this.#signal = signal;
  }

  /** The error that decides the outcome, whatever the handler returns or throws. */
  get ending(): { error: unknown } | undefined {
    return this.#ending === this.#thrown ? undefined : this.#ending;
  }

  get hasProgressed(): boolean {
    return this.#opened?.state.hasProgressed ?? false;
  }

  get unsaved(): StateWriter["unsaved"] {
    return this.#opened?.writer.unsaved;
  }

  /** Returns the fields of the release that starts a wait. No other request may store the wait, because it could be rejected. */
  waitingRelease(): Record<string, unknown> | undefined {
    if (!this.#wait) return undefined;
    const { name, ...fields } = this.#wait;
    const { state, writer } = this.#opened!;
    const resumeState = new ResumeState(state.toJSON());
    resumeState.set("waits", name, { first: this.#job.dependencies?.length ?? 0, count: fields.dependsOn.length });
    return { ...fields, resumeState, resumeSequence: writer.nextSequence, progressed: state.hasProgressed };
  }

  /**
   * Ends a run whose handler threw `error`, and returns the error that decides the outcome. It waits for the steps in progress,
   * because `Promise.all` rejects while they still run, and their work would be repeated.
   */
  async settle(error: unknown): Promise<unknown> {
    this.#ending ??= this.#thrown = { error };
    while (this.#unsettled.size > 0) await Promise.allSettled(this.#unsettled);
    return this.ending ? this.ending.error : error;
  }

  finish(): void {
    this.#isFinished = true;
    this.#ending ??= { error: new Error("A step, cursor or wait was used after its run had ended. Await every call.") };
    this.#opened?.writer.stop();
  }

  requireOutsideSteps(call: string): void {
    const step = this.#running.enclosing.at(-1);
    if (!step) return;
    const problem = `${call} was called inside ${describe("steps", step.name)}, so a run that skips the step would lose it.`;
    throw this.#fail(new PermanentError(`${problem} Call it after the step.`));
  }

  step(name: string, action: () => unknown): Promise<any> {
    const promise = this.#step(name, action).finally(() => this.#unsettled.delete(promise));
    this.#unsettled.add(promise);
    return this.#expose(promise);
  }

  cursor(name: string, initial: unknown): Cursor<any> {
    const { state, writer } = this.#claim("cursors", name);
    let value = state.get("cursors", name);
    if (value === undefined) value = this.#orFail(() => JSON.parse(serialize("cursors", name, initial)));
    const advance = async (next: unknown) => {
      if (!this.#isFinished) {
        this.#orFail(() => writer.set("cursors", name, next));
        value = state.get("cursors", name);
        writer.saveSoon();
      }
      if (performance.now() >= this.#yieldAt) {
        await nextTurn();
        this.#yieldAt = performance.now() + TIME_SLICE_MS;
      }
      this.#throwIfEnding();
    };
    return {
      get value() {
        return value;
      },
      advance: (next) => this.#expose(advance(next)),
    };
  }

  createExternal(name: string, options: ExternalOptions = {}): Promise<string> {
    const { queue = this.#job.queue, timeoutMs, uniqueKey, keepMs = KEEP_EXTERNAL_MS, ...content } = options;
    return this.step(name, async () => {
      const unique = { key: uniqueKey ?? (await defaultKey(this.#job, name)) };
      const { id: parent, revision: parentRevision } = this.#job;
      const job = { expireAfterMs: timeoutMs, unique, keepMs, ...content, external: true, parent, parentRevision };
      let isOrdinary = false;
      const sending: SendOptions = {
        signal: this.#worker.deadline,
        idempotencyKey: crypto.randomUUID(),
        onResponse: ({ external }) => (isOrdinary = !external),
      };
      const { id } = await this.#worker.enqueuer.one(queue, job, sending);
      if (!isOrdinary) return id;
      const problem = `Job ${id} holds the external job's unique key, but is not external.`;
      throw this.#fail(new PermanentError(`${problem} Use another key or queue.`));
    });
  }

  waitForJobs(parent: RunningJob, name: string, jobs: readonly ChildJob[], onFailure: "die" | "run" | undefined): Promise<any[]> {
    const { pipeline } = this.#worker;
    const toWait = (children: { ref?: string }[]): Wait => {
      const then = children.map((child, i) => ({ ...child, ref: child.ref ?? `_${i}` }));
      return { then, dependsOn: then.map(({ ref }) => `#${ref}`), onDependencyFailure: onFailure };
    };
    const plan = () => {
      if (!pipeline.wrapsEnqueues) return toWait(jobs.map((job) => encodeFollowUp(job.queue ?? this.#job.queue, job)));
      const context = { method: "waitForJobs", parent } as const;
      const children = jobs.map(({ queue, ...job }) => prepareFollowUp(pipeline, queue ?? this.#job.queue, job, context));
      return Promise.all(children).then(toWait);
    };
    return this.#expose(this.#waitFor(name, plan));
  }

  waitForEvent(name: string, id: string): Promise<any> {
    return this.#expose(this.#waitFor(name, () => ({ dependsOn: [id], onDependencyFailure: "run" })).then(([event]) => event));
  }

  async #step(name: string, action: () => unknown): Promise<unknown> {
    const { state, writer } = this.#claim("steps", name);
    const stored = state.get("steps", name);
    if (stored !== undefined) return stored;
    this.#throwIfEnding();
    const step: RunningStep = { name };
    const result = await this.#running.run(step, action);
    if (step.interruption) throw step.interruption.error;
    // The step may have returned early because it saw the signal.
    if (this.#signal.aborted) this.#throwIfEnding();
    this.#orFail(() => writer.set("steps", name, result));
    await writer.save();
    if (this.#keeper.isLost || this.#isFinished || this.#hasFailed) this.#throwIfEnding();
    return state.get("steps", name);
  }

  async #waitFor(name: string, plan: () => Wait | Promise<Wait>): Promise<Dependency[]> {
    const range = this.#claim("waits", name).state.get("waits", name) as WaitRange | undefined;
    if (range) return this.#outcomes(name, range);
    const planned = plan();
    const wait = planned instanceof Promise ? await planned : planned;
    if (wait.dependsOn.length === 0) return [];
    // A wait also frees a stopping worker, so only an earlier decision prevents it.
    if (!this.#ending && !this.#signal.aborted) {
      this.#wait = { ...wait, name };
      this.#ending = { error: new JobInterruptedError("waiting") };
    }
    throw this.#interrupt(this.#reasonToEnd()!.error);
  }

  async #outcomes(name: string, { first, count, failed: recorded = {} }: WaitRange): Promise<Dependency[]> {
    let dependencies = this.#job.dependencies ?? [];
    if (dependencies.slice(first, first + count).some(({ resultOmitted }) => resultOmitted)) {
      dependencies = [];
      for await (const dependency of this.#worker.client.listDependencies(this.#job.id, { signal: this.#signal })) {
        if (dependencies.push(dependency) === first + count) break;
      }
    }
    if (dependencies.length < first + count) {
      const problem = `The job no longer has the dependencies of ${describe("waits", name)}, for example because it was moved.`;
      throw this.#fail(new PermanentError(`${problem} Clear its resume state, and retry it.`));
    }
    // A failure that the handler acts on must stay one, although an operator may retry that job before the next run.
    const failed = { ...recorded };
    const outcomes = dependencies.slice(first, first + count).map(({ id, state, result, reason, error }, index) => {
      if (state !== "succeeded") failed[index] ??= state === "cancelled" ? state : "dead";
      if (failed[index] === state) return { id, state, result: undefined, reason, error };
      return { id, state: failed[index] ?? state, result: failed[index] ? undefined : result };
    });
    if (Object.keys(failed).length > Object.keys(recorded).length) {
      this.#orFail(() => this.#opened!.writer.set("waits", name, { first, count, failed }));
    }
    return outcomes;
  }

  #claim(section: Section, name: string): { state: ResumeState; writer: StateWriter } {
    if (typeof name !== "string" || name === "") {
      throw this.#fail(new PermanentError("The name of a step, cursor or wait must be a string that is not empty."));
    }
    const description = describe(section, name);
    if (this.#usedNames.has(description)) {
      throw this.#fail(new PermanentError(`The handler used ${description} twice in one run. Give each use its own name.`));
    }
    this.#usedNames.add(description);
    if (this.#opened) return this.#opened;
    const state = this.#orFail(() => new ResumeState(this.#job.resumeState));
    return (this.#opened = { state, writer: new StateWriter(state, this.#keeper, (error) => this.#fail(error)) });
  }

  get #hasFailed(): boolean {
    return this.#ending !== undefined && !(this.#ending.error instanceof JobInterruptedError);
  }

  #reasonToEnd(): { error: unknown } | undefined {
    if (!this.#ending && this.#worker.stopping.aborted) this.#ending = { error: new JobInterruptedError("shutdown") };
    return this.#ending ?? (this.#signal.aborted ? { error: this.#signal.reason } : undefined);
  }

  #throwIfEnding(): void {
    const reason = this.#reasonToEnd();
    if (reason) throw this.#interrupt(reason.error);
  }

  /** A failure takes precedence over an interruption, because the next run would only repeat it. */
  #fail(error: unknown): unknown {
    if (!this.#hasFailed) this.#ending = { error };
    return this.#interrupt(error);
  }

  #orFail<T>(action: () => T): T {
    try {
      return action();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #interrupt(error: unknown): unknown {
    for (const step of this.#running.enclosing) step.interruption ??= { error };
    return error;
  }

  /** The end of a run rejects all concurrent calls, but a handler stops at the first. The others must not crash the process. */
  #expose<T>(promise: Promise<T>): Promise<T> {
    const exposed: Promise<T> = promise.catch((error) => {
      if (error === this.#ending?.error || error === this.#signal.reason) exposed.catch(() => {});
      throw error;
    });
    return exposed;
  }
}

/** Without a key of their own, the external jobs of different jobs would share the one that a queue's `uniqueBy` derives. */
async function defaultKey({ id, runs }: LeasedJob, name: string): Promise<string> {
  const key = `${id}:${runs}:${name}`;
  if (byteLength(key) <= MAX_KEY_BYTES) return key;
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(name)));
  return `${id}:${runs}:${Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}
