// The worker's errors in promises that a handler awaits late. The test runner handles rejections, so these need a process.
import assert from "node:assert/strict";
import { test } from "node:test";
import { client, startNode, uniqueName } from "../support.mjs";

/** Runs a worker whose step "a" executes `body` in a helper, and which executes `epilogue` after it has stopped. */
async function runWorker(t, body, { flags = [], epilogue = "" } = {}) {
  const queue = uniqueName();
  await client.enqueue(queue, { type: "job" });
  const script = `import { RaftQueue, PermanentError } from "raftqueue";
    import { once } from "node:events";
    import { setTimeout as delay } from "node:timers/promises";
    let stopped;
    const stop = () => (stopped ??= Promise.all([once(process, "SIGTERM"), process.kill(process.pid)]));
    async function job({ step }) {
      let open;
      const ended = new Promise((resolve) => (open = resolve));
      const helper = step("a", async () => { ${body} }).then(() => step("a2", () => {})).finally(open);
      await step("b", () => ended.then(() => delay(1)));
      await helper.catch((error) => console.log("caught", error.name));
      await stop();
    }
    await new RaftQueue().work({ queues: ["${queue}"], handlers: { job } });
    ${epilogue}`;
  const run = startNode(t, [...flags, "--input-type=module", "-e", script]);
  return { code: await run.exited, output: run.output };
}

for (const [what, body, name, flags] of [
  ["a failed attempt", "throw new Error()", "JobInterruptedError"],
  ["SIGTERM", "await stop()", "JobInterruptedError"],
  ["a final error in strict mode", "throw new PermanentError()", "StepError", ["--unhandled-rejections=strict"]],
]) {
  test(`a helper's promise does not crash the process after ${what}`, async (t) => {
    const { code, output } = await runWorker(t, body, { flags });
    assert.equal(code, 0, output);
    assert.ok(output.includes(`caught ${name}`), output);
    assert.doesNotMatch(output, /PromiseRejection/);
  });
}

for (const [mode, expected] of [
  ["throw", 1],
  ["warn", 0],
]) {
  test(`other rejections keep Node's behavior in the mode ${mode}`, async (t) => {
    const options = { flags: [`--unhandled-rejections=${mode}`], epilogue: 'Promise.reject(new PermanentError("unrelated"))' };
    const { code, output } = await runWorker(t, "throw new Error()", options);
    assert.equal(code, expected, output);
    assert.match(output, /PermanentError: unrelated/);
  });
}
