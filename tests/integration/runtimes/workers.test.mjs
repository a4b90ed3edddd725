import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, test } from "node:test";
import { client, jobsIn, jobWhere, uniqueName, until } from "./support.mjs";

for (const [runtime, ...args] of [["node"], ["bun"], ["deno", "run", "--allow-all"]]) {
  async function start(t, type) {
    const queue = uniqueName();
    await client.putQueue(queue, {});
    const env = { ...process.env, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
    const child = spawn(runtime, [...args, "worker.mjs", queue, type], { cwd: import.meta.dirname, env });
    t.after(() => child.kill("SIGKILL"));
    const run = { child, output: "", exited: once(child, "close").then(([code]) => code) };
    child.stderr.on("data", (data) => (run.output += data));
    run.id = await until(async () => (await jobsIn(queue))[0]?.id);
    return run;
  }

  describe(runtime, () => {
    test("a failed step that is awaited late is retried, and SIGTERM stops the worker", async (t) => {
      const run = await start(t, "awaitsLate");
      const job = await jobWhere(run.id, ({ finishedAt }) => finishedAt || run.child.exitCode !== null);
      assert.equal(job.result, 7, run.output);
      run.child.kill();
      assert.equal(await run.exited, 0, run.output);
    });

    test("the application's own unhandled rejection still fails the process", async (t) => {
      const run = await start(t, "leaksRejection");
      await until(() => run.output.includes("A bug of the application"));
      if (runtime === "bun") run.child.kill(); // During a top-level await, Bun only prints the error and sets the exit code.
      assert.equal(await run.exited, 1);
    });
  });
}
