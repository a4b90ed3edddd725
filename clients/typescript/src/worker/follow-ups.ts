import { PermanentError } from "../errors.js";
import type { Pipeline } from "../middleware.js";
import type { NewJob } from "../types/jobs.js";
import type { EnqueueContext } from "../types/middleware.js";
import { encodeJob, snapshot } from "../wire.js";

/** The most jobs that an ack, a reschedule or a wait can enqueue. */
export const MAX_FOLLOW_UPS = 1_000;

/** Turns a failure of `encode` into a `PermanentError`, because a retry would fail in the same way. */
export function requireEncodable<T>(subject: string, encode: () => T): T {
  try {
    return encode();
  } catch (cause) {
    throw new PermanentError(`${subject} cannot be sent: ${cause}`, { cause });
  }
}

/** Returns a follow-up or child job in the form of the HTTP API. */
export function encodeFollowUp(queue: string, job: NewJob): object {
  return requireEncodable("A new job", () => snapshot({ ...encodeJob(job), queue }) as object);
}

/** Passes a follow-up or child job through the middleware, and returns it in the form of the HTTP API. */
export function prepareFollowUp(pipeline: Pipeline, queue: string, job: NewJob, context: EnqueueContext): Promise<object> {
  // The middleware may be asynchronous, and the handler may change the job meanwhile.
  const copy = requireEncodable("A new job", () => copyOf(job));
  const prepared = pipeline.prepare(queue, copy, context).then((changed) => encodeFollowUp(queue, changed));
  // The run awaits the promise only after its handler has returned. Until then, a rejection must not crash the process.
  prepared.catch(() => {});
  return prepared;
}

function copyOf(job: NewJob): NewJob {
  if (job.payload instanceof Uint8Array) return { ...job, payload: Uint8Array.from(job.payload) };
  return snapshot(encodeJob(job)) as NewJob;
}
