import { after } from "../async.js";
import type { Job } from "../types/jobs.js";
import type { StuckJob } from "../types/worker.js";
import type { WorkerContext } from "./context.js";
import { about } from "./logging.js";

const STUCK_AFTER_MS = 5_000;

const CAUSES = {
  cancelled: "the job was cancelled",
  lease_lost: "the job timed out or lost its lease",
  step_timeout: "its timeout",
};

/** The stuck jobs of this process, with the clients of their workers. */
const owners = new Map<StuckJob, object>();

export function stuckJobsOf(client: object): StuckJob[] {
  const jobs = [...owners.keys()].filter((job) => owners.get(job) === client);
  // A job has one entry for its handler, and one for each step.
  return [...new Map(jobs.map((job) => [job.id, job])).values()];
}

/** Reports the job as stuck if its aborted handler or step does not end in time. Returns a function that stops the timer. */
export function watchHandler(
  { client, logger, fail }: WorkerContext,
  job: Job,
  cause: StuckJob["cause"],
  handling: Promise<unknown>,
  subject = "handler",
  onStuck?: (message: string) => void,
): () => void {
  const { id, queue, type, attempt } = job;
  const name = `Job ${id} in queue ${queue}`;
  const report = async () => {
    const stuck = { id, queue, type, attempt, cause };
    const message = `${name} is stuck: its ${subject} is still running ${STUCK_AFTER_MS} ms after ${CAUSES[cause]}.`;
    logger.error(message, about(job));
    onStuck?.(message);
    owners.set(stuck, client);
    await handling.finally(() => owners.delete(stuck));
    logger.warn(`${name} is no longer stuck: its ${subject} has ended.`, about(job));
  };
  return after(STUCK_AFTER_MS, () => void report().catch(fail));
}
