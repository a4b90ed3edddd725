import assert from "node:assert/strict";
import { test } from "node:test";
import { RaftQueue } from "raftqueue";
import { client, problem, runJob, startProxy, uniqueName } from "../support.mjs";

test("a wait for a result polls for 10 s, and outlasts an outage until its own deadline", async (t) => {
  let failures = 3;
  const proxy = await startProxy(t, () => (failures-- > 0 ? problem(503, "no_leader", { retryAfterMs: 60_000 }) : undefined));
  const impatient = new RaftQueue({ servers: [proxy.url], retryForMs: 0 });
  const { id } = await runJob(t, () => 7);
  assert.equal(await impatient.waitForResult(id), 7);
  assert.match(proxy.requests[0].path, /waitMs=10000$/);
  failures = Infinity;
  await assert.rejects(impatient.waitForResult(id, { timeoutMs: 50 }), { code: "no_leader" });
});

test("a negative delay means now", async () => {
  assert.equal((await client.enqueue(uniqueName(), { delayMs: -5000 })).state, "ready");
});
