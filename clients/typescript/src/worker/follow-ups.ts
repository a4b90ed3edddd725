import type { Pipeline } from "../middleware.js";
import type { NewJob } from "../types/jobs.js";
import type { EnqueueContext } from "../types/middleware.js";
import { encodeJob, snapshot } from "../wire.js";

/** Returns a follow-up or child job in the form of the HTTP API. */
export function encodeFollowUp(queue: string, job: NewJob): object {
  return snapshot({ ...encodeJob(job), queue }) as object;
}

/** Passes a follow-up or child job through the middleware, and returns it in the form of the HTTP API. */
export function prepareFollowUp(pipeline: Pipeline, queue: string, job: NewJob, context: EnqueueContext): Promise<object> {
  // The middleware may be asynchronous, and the handler may change the job meanwhile.
  const copy = job.payload instanceof Uint8Array ? { ...job, payload: Uint8Array.from(job.payload) } : copyAsJson(job);
  const prepared = pipeline.prepare(queue, copy, context).then((changed) => encodeFollowUp(queue, changed));
  // The run awaits the promise only after its handler has returned. Until then, a rejection must not crash the process.
  prepared.catch(() => {});
  return prepared;
}

function copyAsJson(job: NewJob): NewJob {
  return snapshot(encodeJob(job)) as NewJob;
}
