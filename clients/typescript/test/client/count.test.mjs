import assert from "node:assert/strict";
import { test } from "node:test";
import { RaftQueue } from "raftqueue";
import { client, deadServer, uniqueName } from "../support.mjs";

const change = async (...request) => client.waitForOperation((await client.changeJobs(...request)).operation);

test("a count adds up its pages", async () => {
  const countedAt = "2030-01-31T12:00:00.000Z";
  const fetch = async (url) =>
    Response.json(String(url).endsWith("cursor=a") ? { count: 2, countedAt } : { count: 40, next: "a", countedAt });
  assert.deepEqual(await new RaftQueue({ servers: [deadServer], fetch }).countJobs(), { count: 42, countedAt });
});

test("a change leaves out the jobs after its count", async () => {
  const queue = uniqueName();
  await client.enqueue(queue, { state: "dead", error: "no" });
  await client.cancelJob((await client.enqueue(queue, {})).id);
  const { count, countedAt } = await client.countJobs({ queue }, { action: "retry" });
  const { id } = await client.enqueue(queue, { state: "dead", error: "no" });
  assert.equal(count, 1);
  assert.equal((await client.countJobs({ queue, failedBefore: new Date(countedAt) })).count, 1);
  assert.equal((await client.countJobs({ id: [id] })).count, 1);
  assert.deepEqual(await change("retry", { queue }, { countedAt }), { matched: 1, changed: 1, skipped: 0 });
});

test("an operation says why it skipped jobs", async () => {
  const queue = uniqueName();
  await client.enqueue(queue, {});
  assert.deepEqual((await change("move", { queue }, { to: queue })).skippedBy, { sameQueue: 1 });
});

test("a missing value does not select every job", async () => {
  await assert.rejects(client.countJobs({ id: [] }), TypeError);
  await assert.rejects(client.changeJobs("cancel", { queue: uniqueName(), type: undefined }), TypeError);
});
