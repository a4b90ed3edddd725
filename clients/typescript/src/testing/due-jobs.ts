import { onNextTurn } from "../async.js";
import type { RaftQueue } from "../client.js";
import { Enqueuer } from "../enqueuer.js";
import { internalsOf } from "../internals.js";
import { requireInteger } from "../settings.js";
import type { AnyJobs } from "../types/jobs.js";
import type { WorkerOptions } from "../types/worker-options.js";
import { hasEarlierAttempt, STILL_RUNNING } from "../worker/active-attempts.js";
import type { WorkerContext } from "../worker/context.js";
import { HandlerTable } from "../worker/handlers.js";
import { JobRun } from "../worker/job-run.js";
import { LeaseOperations, type LeasedJob } from "../worker/leases.js";
import { consoleLogger } from "../worker/logging.js";
import { PendingOutcomes } from "../worker/pending-outcomes.js";
import { MAX_JOBS, type LeaseResponse } from "../worker/lease-loop.js";
import { PostponedJobs } from "../worker/postponed.js";

type SharedOptions = "queues" | "handlers" | "middleware" | "concurrency" | "pullAheadMs" | "leaseMs" | "logger";

export interface RunDueJobsOptions<Jobs = AnyJobs> extends Pick<WorkerOptions<Jobs>, SharedOptions> {
  /** The number of runs after which the call fails, so that jobs that stay due forever do not hang a test. Default: 1,000. */
  maxRuns?: number;
}

/**
 * Runs jobs as a worker does until no job of the queues can start, and returns the number of runs. That includes the follow-up
 * jobs and the jobs whose wait ends meanwhile, but not those that are due later, such as a retry during its backoff.
 *
 * An error in a handler fails its job, and not this call. The call rejects if a job has no handler, or after `maxRuns`.
 */
export async function runDueJobs<Jobs extends object>(
  client: RaftQueue<Jobs>,
  options: NoInfer<RunDueJobsOptions<Jobs>>,
): Promise<number> {
  const { queues, handlers, concurrency, leaseMs, pullAheadMs, maxRuns = 1_000 } = options as RunDueJobsOptions;
  requireInteger("maxRuns", maxRuns, 1);
  const errors: unknown[] = [];
  const worker = createContext(client as RaftQueue<any>, options as RunDueJobsOptions, errors);
  let runs = 0;

  async function run(job: LeasedJob, table: HandlerTable): Promise<void> {
    const handler = table.find(job);
    const jobRun = new JobRun(worker, job, performance.now());
    if (handler && runs < maxRuns) {
      runs++;
      return hasEarlierAttempt(job) ? jobRun.release(STILL_RUNNING) : jobRun.run(handler, () => {});
    }
    const problem = handler ? `is still due after ${maxRuns} runs (maxRuns)` : `has no handler for its type, ${job.type}`;
    const reason = `Job ${job.id} in queue ${job.queue} ${problem}.`;
    errors.push(new Error(reason));
    await jobRun.release({ reason });
  }

  while (errors.length === 0) {
    const closeBatches = new AbortController();
    const table = new HandlerTable({ handlers, concurrency }, worker.logger, closeBatches.signal);
    const maxJobs = Math.min(table.concurrency, MAX_JOBS);
    const body = JSON.stringify({ queues, maxJobs, leaseMs, pullAheadMs, waitMs: 0, worker: "test" });
    const { jobs } = await worker.transport.send<LeaseResponse>({ method: "POST", path: "v1/leases", body });
    if (jobs.length === 0) return runs;
    // No other job can join a batch in this round, so it need not wait for its maxWaitMs.
    onNextTurn(() => closeBatches.abort());
    await Promise.all(jobs.map((job) => run(job, table).catch(worker.fail)));
  }
  throw errors[0];
}

function createContext(client: RaftQueue<any>, options: RunDueJobsOptions, errors: unknown[]): WorkerContext {
  const { transport, workerPipeline } = internalsOf(client);
  const pipeline = workerPipeline(options);
  const { leaseMs, logger = consoleLogger } = options;
  const pendingOutcomes: PendingOutcomes = new PendingOutcomes(() => onNextTurn(() => pendingOutcomes.flush()));
  const never = new AbortController().signal;
  return {
    client,
    enqueuer: new Enqueuer(transport, pipeline),
    transport,
    pipeline,
    leases: new LeaseOperations(transport),
    pendingOutcomes,
    postponed: new PostponedJobs(logger, () => {}),
    logger,
    leaseMs,
    stopping: never,
    aborting: never,
    deadline: never,
    fail: (error) => errors.push(error),
    hasFailed: () => errors.length > 0,
  };
}
