import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, test } from "node:test";
import { aborted, api, client, gate, jobsIn, runJob, uniqueName, until } from "../support.mjs";

const WORKER = `
  import { batchHandler, RaftQueue } from "raftqueue";
  const [queue, kind] = process.argv.slice(1);
  const one = (job) => void (job.payload === "crash" && process.kill(process.pid, "SIGKILL"));
  const run = kind === "batch" ? batchHandler((jobs) => jobs.map(one), { maxSize: 6, maxWaitMs: 600_000 }) : one;
  await new RaftQueue().work({ queues: [queue], concurrency: 6, leaseMs: 3_000, handlers: { run } });`;

describe("handlers that hang or crash", { concurrency: true }, () => {
  test("only a handler that ignores its timeout is stuck, until it ends", async (t) => {
    const [held, job] = [gate(), { timeoutMs: 1_000, maxAttempts: 1 }];
    const cooperative = await runJob(t, ({ signal }) => aborted(signal), { job });
    await until(() => cooperative.worker.messages.length > 0);
    const { id, queue, worker } = await runJob(t, () => held.opened, { job });
    await until(() => client.stuckJobs.length > 0);
    assert.deepEqual(client.stuckJobs, [{ id, queue, type: "run", attempt: 1, cause: "lease_lost" }]);
    held.open();
    await until(() => worker.messages.some((message) => message.includes("no longer stuck")));
    assert.deepEqual(client.stuckJobs, []);
    assert.equal(worker.messages.filter((message) => message.includes("is stuck")).length, 1);
  });

  for (const kind of ["plain", "batch"]) {
    test(`a ${kind} job that kills its process does not take the last attempt of its neighbors`, async (t) => {
      const queue = uniqueName();
      const options = { type: "run", maxAttempts: 3, retry: { baseMs: 1, maxMs: 1 } };
      await client.enqueueMany(
        queue,
        ["crash", 1, 2, 3, 4, 5].map((payload) => ({ ...options, payload })),
      );
      const all = (condition) => until(async () => (await jobsIn(queue)).every(condition));
      for (const attempt of [1, 2]) {
        await api("POST", "leases", { queues: [queue], maxJobs: 6, leaseMs: 1_000 });
        await all((job) => job.state === "ready" && job.attempt === attempt);
      }
      const start = () => {
        const child = spawn(process.execPath, ["--input-type=module", "-e", WORKER, queue, kind], { stdio: "ignore" });
        t.after(() => child.kill("SIGKILL"));
        return child;
      };
      await once(start(), "exit");
      start();
      await all(({ finishedAt }) => finishedAt);
      const states = (await jobsIn(queue)).map(({ state }) => state);
      assert.deepEqual(states.sort(), ["dead", ...Array(5).fill("succeeded")]);
    });
  }
});
