import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { PermanentError } from "raftqueue";
import { api, client, runJob, uniqueName, until } from "../support.mjs";

async function collect(items, select) {
  const selected = [];
  for await (const item of items) selected.push(select(item));
  return selected;
}

const names = (items) => collect(items, ({ name }) => name);

describe("the client manages", { concurrency: true }, () => {
  test("the settings of a queue", async () => {
    const name = uniqueName();
    assert.equal(await client.getQueue(name), undefined);
    await client.putQueue(name, { concurrency: 2, maxJobs: 5 });
    const { settings } = await client.updateQueue(name, { maxJobs: null, defaults: { priority: 3 } });
    assert.deepEqual([settings.concurrency, settings.maxJobs, settings.defaults.priority], [2, undefined, 3]);
    await assert.rejects(client.updateQueue(name, { concurrency: NaN }), RangeError);
    assert.equal((await client.putQueue(name, { maxJobs: 9 })).settings.concurrency, undefined);
    assert.ok((await names(client.listQueues())).includes(name));
  });

  test("the pause and the deletion of a queue", async () => {
    const name = uniqueName();
    await client.enqueue(name, {});
    assert.equal((await client.pauseQueue(name)).paused, true);
    assert.equal((await client.resumeQueue(name)).paused, false);
    assert.equal((await client.getQueue(name)).counts.ready, 1);
    await assert.rejects(client.deleteQueue(name), { code: "wrong_state" });
    await client.deleteQueue(name, { force: true });
    await client.deleteQueue(name);
    await assert.rejects(client.resumeQueue(name), { code: "queue_not_found" });
  });

  test("named limits", async () => {
    const name = `${uniqueName()}:*`;
    await client.putLimit(name, { concurrency: 2, scope: "cluster" });
    assert.deepEqual(await client.getLimit(name), { name, concurrency: 2, scope: "cluster" });
    assert.ok((await names(client.listLimits())).includes(name));
    await client.deleteLimit(name);
    await client.deleteLimit(name);
    assert.equal(await client.getLimit(name), undefined);
  });

  test("the retry of a dead job", async (t) => {
    let runs = 0;
    const { id, result } = await runJob(t, () => (++runs === 1 ? Promise.reject(new PermanentError("no")) : runs));
    await assert.rejects(result(), { name: "JobDeadError" });
    assert.equal((await client.retryJob(id)).id, id);
    assert.equal(await result(), 2);
    await assert.rejects(client.retryJob((await client.enqueue(uniqueName(), {})).id), { code: "wrong_state" });
  });

  test("the redrive of a queue", async () => {
    const queue = uniqueName();
    await assert.rejects(client.redriveQueue(queue), { code: "queue_not_found" });
    const { id } = await client.enqueue(queue, { state: "dead", error: "no" });
    const { operation } = await client.redriveQueue(queue);
    await until(async () => (await api("GET", `operations/${operation}`)).state === "done");
    assert.equal((await client.getJob(id)).state, "ready");
  });

  test("listings of jobs, with filters and across pages", async () => {
    const queue = uniqueName();
    const numbers = [...Array(150).keys()];
    const bytes = new Uint8Array([255]);
    await client.enqueueMany(queue, [
      ...numbers.map((payload) => ({ payload, tags: ["a"] })),
      { payload: bytes, tags: ["a", "b"], delayMs: 1e9 },
    ]);
    const payloads = (filter) => collect(client.listJobs({ queue, ...filter }), ({ payload }) => payload);
    assert.deepEqual(await payloads({ state: "ready", type: undefined, createdAfter: new Date(0) }), numbers);
    assert.deepEqual(await payloads({ state: ["ready", "scheduled"], order: "newest" }), [bytes, ...numbers.toReversed()]);
    assert.deepEqual(await payloads({ tag: ["a", "b"], retrying: false }), [bytes]);
    await assert.rejects(payloads({ state: [] }), TypeError);
    await assert.rejects(payloads({ group: null }), /group must not be null/);
    await assert.rejects(payloads({ status: "dead" }), { code: "invalid_request" });
  });
});
