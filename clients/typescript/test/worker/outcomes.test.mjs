// What the worker does with the response to an outcome, and with a second lease of a running job.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { api, assertRejected, client, gate, jobWhere, problem, runJob, startProxy, startWorker, until } from "../support.mjs";

/** Makes the worker send its acks separately, and replaces the response to the first. */
function interceptAck(t, response) {
  const responses = [response];
  return startProxy(t, ({ path, body }) => {
    if (body?.includes('"finish"')) return problem(400, "invalid_request");
    if (path.endsWith("/ack")) return responses.pop();
  });
}

const invalid = (code, pointer) => ({ status: 200, text: JSON.stringify({ results: [{ status: "invalid", code, pointer }] }) });

describe("an ack", { concurrency: true }, () => {
  for (const [what, response, expected] of [
    ["its result", invalid("other", "/result/a"), "dead 1"],
    ["a large follow-up", invalid("payload_too_large", "/then/0/payload"), "dead 1"],
    ["a missing dependency", invalid("job_not_found", "/then/0/dependsOn"), "dead 1"],
    ["a unique key", invalid("invalid_request", "/then/0/unique"), "succeeded 2"],
    [
      "a unique key, as a request",
      problem(400, "invalid_request", { errors: [{ pointer: "/acks/0/then/0/unique" }] }),
      "succeeded 2",
    ],
    ["a missing role", invalid("forbidden", "/then/0/queue"), "succeeded 2"],
    ["its token", problem(401, "unauthorized"), "succeeded 1"],
  ]) {
    test(`that is rejected for ${what} ends with the state and attempt "${expected}"`, async (t) => {
      const { id } = await runJob(t, () => {}, { proxy: await interceptAck(t, response), job: { retry: { baseMs: 1 } } });
      const { state, attempt } = await jobWhere(id, ({ finishedAt }) => finishedAt);
      assert.equal(`${state} ${attempt}`, expected);
    });
  }

  test("is not sent with a follow-up that is not JSON, or with too many", async (t) => {
    await assertRejected(t, (job) => job.followUp("q", { payload: 1n }), /BigInt/);
    await assertRejected(t, (job) => Array.from({ length: 1_001 }, () => job.followUp("q", {})), /more than 1000 follow-up/);
  });
});

test("a process releases the second lease of a job whose handler still runs", async (t) => {
  const [held, proxy] = [gate(), await startProxy(t)];
  let runs = 0;
  const run = () => (runs++, held.opened);
  const { id, queue, worker } = await runJob(t, run, { worker: { concurrency: 1 } });
  await until(() => runs === 1);
  await client.cancelJob(id, { force: true });
  await api("POST", `jobs/${id}/retry`, {});
  startWorker(t, { queues: [queue], handlers: { run }, pullAheadMs: 10_000 }, proxy.client);
  const release = await until(() => runs > 1 || proxy.requests.find(({ path }) => path.endsWith("/release")));
  assert.equal(runs, 1);
  const [{ delayMs, started }] = JSON.parse(release.body).releases;
  assert.deepEqual([delayMs, started], [5_000, undefined]);
  held.open("done");
  await worker.stop();
  startWorker(t, { queues: [queue], handlers: { run }, pullAheadMs: 10_000 });
  assert.equal(await client.waitForResult(id), "done");
});
