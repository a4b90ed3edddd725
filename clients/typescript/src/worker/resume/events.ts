import type { SendOptions } from "../../enqueuer.js";
import type { Job, JobOptions } from "../../types/jobs.js";
import type { ExternalOptions } from "../../types/steps.js";
import { byteLength } from "../../wire.js";
import { encodeFollowUp } from "../follow-ups.js";
import { resultOfError, type LeasedJob } from "../leases.js";
import { outcomeAction } from "../outcome-action.js";
import { sha256 } from "./digest.js";
import type { Resumption } from "./resumption.js";
import { describe } from "./state.js";
import { runStep } from "./steps.js";

const KEEP_EXTERNAL_MS = 14 * 86_400_000;
const MAX_KEY_BYTES = 256;

/** Creates the external jobs of one run, and ensures that an event is not mistaken for another one with the same key. */
export class Events {
  readonly #run: Resumption;
  /** The events that have explicit keys, by queue and key. */
  readonly #byKey = new Map<string, { name: string; id?: string }>();

  constructor(run: Resumption) {
    this.#run = run;
  }

  /** The options of a JavaScript caller may have any field of a job. */
  async create(name: string, options: ExternalOptions & Pick<JobOptions, "unique">): Promise<string> {
    const { ending, inputs } = this.#run;
    const { queue = inputs.job.queue, timeoutMs, uniqueKey, unique, shared, keepMs = KEEP_EXTERNAL_MS, ...content } = options;
    const key = unique?.key ?? uniqueKey;
    const subject = `The external job of ${describe("steps", name)}`;
    this.#run.enter(`step:${name}`);
    if (shared && key === undefined) throw ending.reject(`${subject} is shared, so it needs a uniqueKey.`, "Add that option.");
    if (!shared && unique?.onConflict === "replace") {
      throw ending.reject(`${subject} could replace the event of another job.`, "Remove onConflict, or pass shared: true.");
    }
    const event: { name: string; id?: string } = { name };
    // This check is outside the step, so that it also covers the events that earlier runs created.
    if (key !== undefined) {
      const earlier = this.#byKey.get(`${queue} ${key}`);
      if (earlier && earlier.name !== name) {
        const problem = `${subject} has the key of ${describe("steps", earlier.name)}, so a repeated call could complete both.`;
        throw ending.reject(problem, "Give each event its own key, such as `${order}:manager` and `${order}:finance`.");
      }
      this.#byKey.set(`${queue} ${key}`, event);
    }
    const enqueue = async () => {
      // A shared event has no parent, so that it is independent of the job that happened to create it. The revision distinguishes
      // an own event from one that was created for an earlier payload.
      const owner = shared ? {} : { parent: inputs.job.id, parentRevision: inputs.job.revision };
      const job = { expireAfterMs: timeoutMs === Infinity ? undefined : timeoutMs, keepMs, ...content, external: true, ...owner };
      if (timeoutMs === undefined && job.expireAfterMs === undefined) {
        this.#run.warn(
          `The event ${JSON.stringify(name)} has no timeout, so the wait may never end. Promise.race and timers do not limit ` +
            "it. Pass timeoutMs, which can be Infinity if the event needs no timeout of its own.",
        );
      }
      return this.#enqueue(name, queue, { ...job, unique: { ...unique, key: key ?? (await defaultKey(inputs.job, name)) } });
    };
    return (event.id = (await runStep(this.#run, name, enqueue)) as string);
  }

  /** An event that timed out was never completed, so no repeated call can reach the next holder of its key. */
  onExpired(id: string): void {
    for (const [key, event] of this.#byKey) if (event.id === id) this.#byKey.delete(key);
  }

  async #enqueue(name: string, queue: string, job: JobOptions & Pick<Job, "parent">): Promise<string> {
    const { ending, inputs } = this.#run;
    const subject = `the external job of ${describe("steps", name)}`;
    // Options that cannot be encoded would fail in every attempt, so they end the job at once.
    ending.orFail(() => encodeFollowUp(queue, job));
    // If the key is taken, the response describes its holder, which may be an unrelated job.
    let holder: Pick<Job, "external" | "parent"> = job;
    const sending: SendOptions = {
      signal: inputs.worker.deadline,
      idempotencyKey: crypto.randomUUID(),
      onResponse: (response) => (holder = response),
    };
    const { id, duplicate } = await inputs.worker.enqueuer.one(queue, job, sending).catch((error) => {
      // A transient error fails only this attempt of the step. The unique key makes the next attempt find the same event.
      if (outcomeAction(resultOfError(error)) !== "failJob") throw error;
      throw ending.reject(`The cluster rejected ${subject}:`, error.message);
    });
    const problem = `Job ${id} holds the unique key of ${subject}`;
    if (!holder.external) throw ending.reject(`${problem}, but is not external.`, "Use another key or queue.");
    // A duplicate is expected if the event is shared, or if an earlier run created it but did not store the step.
    if (!duplicate || job.parent === undefined || holder.parent === job.parent) return id;
    throw ending.reject(
      `${problem}, but ${holder.parent ? `belongs to job ${holder.parent}` : "was not created for this job"}.`,
      `Run "raftqueue job cancel ${id}" and retry this job, use another key, or pass shared: true to wait for the same event.`,
    );
  }
}

/** Without a key of their own, the external jobs of different jobs would share the one that a queue's `uniqueBy` derives. */
async function defaultKey({ id, runs }: LeasedJob, name: string): Promise<string> {
  const key = `${id}:${runs}:${name}`;
  return byteLength(key) <= MAX_KEY_BYTES ? key : `${id}:${runs}:${await sha256(name)}`;
}
