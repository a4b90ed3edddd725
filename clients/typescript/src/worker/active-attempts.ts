import type { LeasedJob } from "./leases.js";

/** The jobs whose handlers are running in any worker of this process, by id. Different clusters use the same ids. */
const active = new Map<string, LeasedJob[]>();

/** The fields of the release of a job for which `hasEarlierAttempt` is true. */
export const STILL_RUNNING = { reason: "An earlier attempt of the job is still running in this process.", delayMs: 5_000 };

/** Server addresses do not identify a cluster, so the queue and the creation time distinguish jobs with equal ids. */
export function hasEarlierAttempt({ id, queue, createdAt, lease }: LeasedJob): boolean {
  return (
    active.get(id)?.some((job) => job.queue === queue && job.createdAt === createdAt && job.lease.fence !== lease.fence) ?? false
  );
}

export function addAttempt(job: LeasedJob): void {
  active.set(job.id, active.get(job.id)?.concat(job) ?? [job]);
}

export function removeAttempt(job: LeasedJob): void {
  const jobs = active.get(job.id)!;
  if (jobs.length === 1) active.delete(job.id);
  else jobs.splice(jobs.indexOf(job), 1);
}
