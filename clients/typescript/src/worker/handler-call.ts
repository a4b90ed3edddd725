import { PermanentError } from "../errors.js";
import type { Job, NewJob } from "../types/jobs.js";
import type { ChildJobs } from "../types/steps.js";
import type { RunningJob } from "../types/worker.js";
import { encodeNextRun, snapshot } from "../wire.js";
import { encodeFollowUp, MAX_FOLLOW_UPS, prepareFollowUp, requireEncodable } from "./follow-ups.js";
import { ResumableRun } from "./resume/resumable-run.js";
import type { RunInputs } from "./resume/resumption.js";
import { hasWaits } from "./resume/state.js";

type Functions = Omit<RunningJob, keyof Job | "fence" | "signal" | "setProgress" | "log">;

/** What one call of a handler requests for a job. An attempt has a second call only if its batch is split. */
export class HandlerCall {
  /** The entries are promises if the worker has middleware for enqueues. */
  readonly followUps: object[] = [];
  followUpsIfDead: object[] | undefined;
  nextRun: object | undefined;
  /** Created on first use, so that a plain job does not pay for it. */
  resumable: ResumableRun | undefined;
  readonly #inputs: RunInputs;

  constructor(inputs: RunInputs) {
    this.#inputs = inputs;
  }

  /** Adds the functions of this call to the object that the handler receives. */
  attach(target: object): RunningJob {
    const job = target as RunningJob;
    const functions: Functions = {
      followUp: (queue, next) => this.#orFail(() => this.#addFollowUp(this.followUps, job, queue, next)),
      followUpIfDead: (queue, next) => this.#orFail(() => this.#addFollowUp((this.followUpsIfDead ??= []), job, queue, next)),
      reschedule: (next) => {
        this.resumable?.requireOutsideSteps("reschedule");
        this.#orFail(
          () => (this.nextRun = requireEncodable("The next run", () => snapshot({ ...encodeNextRun(next) }) as object)),
        );
      },
      step: (name, action) => this.#steps.step(name, action),
      cursor: (name, initial) => this.#steps.cursor(name, initial),
      waitForJobs: (name: string, jobs: ChildJobs, options?: { onFailure?: "die" | "run" }) =>
        this.#steps.waitForJobs(job, name, jobs, options?.onFailure),
      createExternal: (name, options) => this.#steps.createExternal(name, options),
      waitForEvent: (name, id) => this.#steps.waitForEvent(name, id),
    };
    return Object.assign(job, functions);
  }

  /** Throws if the job must not succeed, although its handler has returned. */
  requireComplete(): void {
    if (this.resumable || hasWaits(this.#inputs.job.resumeState)) this.#steps.requireComplete();
  }

  /** Returns the error that decides the outcome of a handler that threw `error`. */
  async settle(error: unknown): Promise<unknown> {
    return this.resumable ? this.resumable.settle(error) : error;
  }

  /** Returns a call that keeps only the resume state. Code of this call that is still running cannot affect it. */
  async restart(error: unknown): Promise<HandlerCall> {
    await this.#steps.settle(error);
    return Object.assign(new HandlerCall(this.#inputs), { resumable: this.#steps.restart() });
  }

  get #steps(): ResumableRun {
    return (this.resumable ??= new ResumableRun(this.#inputs, this.followUps.length + (this.followUpsIfDead?.length ?? 0)));
  }

  #addFollowUp(list: object[], parent: RunningJob, queue: string, job: NewJob): void {
    this.resumable?.recordFollowUp();
    if (list.length === MAX_FOLLOW_UPS) {
      throw new PermanentError(
        `The handler added more than ${MAX_FOLLOW_UPS} follow-up jobs. Add one page per run, and reschedule.`,
      );
    }
    const { pipeline } = this.#inputs.worker;
    const context = { method: "followUp", parent } as const;
    list.push(pipeline.wrapsEnqueues ? prepareFollowUp(pipeline, queue, job, context) : encodeFollowUp(queue, job));
  }

  #orFail(action: () => void): void {
    try {
      action();
    } catch (error) {
      throw this.#steps.fail(error);
    }
  }
}
