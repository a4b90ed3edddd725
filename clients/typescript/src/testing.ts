export { runDueJobs, type RunDueJobsOptions } from "./testing/due-jobs.js";
export { testJob, type TestJob, type TestJobOptions } from "./testing/job.js";
export { startNode, type TestNode, type TestNodeOptions } from "./testing/node.js";
