// Helpers for tests that compare the effects of steps across runs.
import { client, jobWhere, runJob } from "../support.mjs";

export const nothing = () => {};

/** Returns a step's body that throws synchronously in its first `times` calls. */
export const failing =
  (error, times = Infinity) =>
  () => {
    if (times-- > 0) throw error;
  };

export const finished = (id) => jobWhere(id, ({ finishedAt }) => finishedAt);

/** Runs a job without a backoff to its end. The handler's `step` adds the name of each body that succeeds to `effects`. */
export async function runToEnd(t, handler, { maxAttempts = 3, ...options } = {}) {
  const effects = [];
  const recording =
    (job) =>
    (name, body = () => name, stepOptions) =>
      job.step(name, (context) => Promise.resolve(body(context)).then((result) => (effects.push(name), result)), stepOptions);
  const run = (job) => handler({ ...job, step: recording(job) });
  const { id } = await runJob(t, run, { job: { maxAttempts, retry: { baseMs: 0 } }, handlers: { child: nothing }, ...options });
  return { ...(await finished(id)), effects, retry: () => client.retryJob(id).then(() => finished(id)) };
}

/** Returns the first line of each of a job's `step` log entries, without its measured duration. */
export async function timelineOf(id) {
  const lines = (await client.getJobLogs(id)).logs.filter(({ level }) => level === "step");
  return lines.map(({ message }) => message.split("\n")[0].replace(/after \d+ ms/, "after N ms"));
}

export async function warningsOf(id) {
  return (await client.getJobLogs(id)).logs.filter(({ level }) => level === "warning").map(({ message }) => message);
}
