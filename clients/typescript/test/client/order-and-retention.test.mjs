// The cluster's rules against lost and reordered work, through the client's fields and filters.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PermanentError } from "raftqueue";
import { runDueJobs } from "raftqueue/testing";
import { client, uniqueName } from "../support.mjs";

const work = (queue, task) => runDueJobs(client, { queues: [queue], handlers: { task }, logger: { warn() {}, error() {} } });

async function listed(filter, field) {
  const rows = [];
  for await (const job of client.listJobs(filter)) rows.push([job.id, job[field]]);
  return rows;
}

test("a replacement is the next run of a rescheduled job", async () => {
  const [queue, unique] = [uniqueName(), { key: "document", onConflict: "replace" }];
  const { id } = await client.enqueue(queue, { payload: 1, unique });
  let successor;
  const runs = await work(queue, async (job) => {
    if (job.payload === 2) return;
    successor = await client.getJob((await client.enqueue(queue, { payload: 2, unique })).id);
    job.reschedule({ delayMs: 3_600_000 });
  });
  assert.deepEqual([runs, successor.state, successor.reason, successor.predecessor], [2, "blocked", "predecessor", id]);
  assert.equal((await client.getJob(id)).state, "succeeded");
});

test("a held group is counted and listed, and runs nothing until it is released", async () => {
  const queue = uniqueName();
  const fail = () => Promise.reject(new PermanentError("Invalid"));
  await client.putQueue(queue, { onDead: "hold" });
  await client.enqueue(queue, {});
  const [dead] = await client.enqueueMany(queue, [{ group: "ada" }, { group: "ada" }, { group: "ada" }]);
  assert.equal(await work(queue, fail), 2);
  assert.deepEqual(await listed({ queue, holdsGroup: true }, "holdsGroup"), [[dead.id, true]]);
  assert.equal((await client.getQueue(queue)).heldGroups, 1);
  await client.cancelJob(dead.id);
  assert.equal(await work(queue, fail), 1);
  await client.updateQueue(queue, { onDead: "continue" });
  assert.equal(await work(queue, fail), 1);
});

test("jobs with unread messages are counted, listed and deleted", async () => {
  const queue = uniqueName();
  const [{ id }] = await client.enqueueMany(queue, [{}, {}]);
  await client.send(id, "paid");
  await work(queue, () => {});
  assert.deepEqual(await listed({ queue, unreadMessages: true }, "unreadMessages"), [[id, 1]]);
  assert.equal((await client.getQueue(queue)).jobsWithUnreadMessages, 1);
  const { operation } = await client.deleteJobs(queue, { unreadMessages: true });
  assert.equal((await client.waitForOperation(operation)).changed, 1);
});

test("a dead saga stays in its queue, and starts over with another payload", async () => {
  const queue = uniqueName();
  await client.putQueue(queue, { deadLetterQueue: uniqueName() });
  const { id } = await client.enqueue(queue, { payload: "wrong" });
  await work(queue, async (job) => {
    await job.step("charge", () => 1);
    throw new PermanentError("Invalid");
  });
  await client.send(id, "paid");
  await assert.rejects(client.clearResumeState(id, { payload: null }), TypeError);
  await assert.rejects(client.clearResumeState(id, { payload: "right" }), /messages/);
  const job = await client.clearResumeState(id, { payload: "right", messages: "keep" });
  assert.deepEqual([job.state, job.payload, job.resumeState], ["dead", "right", undefined]);
  const payload = Uint8Array.of(255);
  assert.deepEqual((await client.clearResumeState(id, { payload, messages: "delete" })).payload, payload);
});
