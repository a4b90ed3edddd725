import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { RaftQueue, RequestFailedError } from "raftqueue";
import { api, client, jobWhere, server, startProxy, startWorker, uniqueName, until } from "../support.mjs";

const never = () => new Promise(() => {});

function enqueue(owner, queue, count, signal) {
  const calls = Array.from({ length: count }, (_, i) => owner.enqueue(queue, { payload: i }, { idempotencyKey: `${i}`, signal }));
  return Promise.allSettled(calls);
}

describe("a client's requests in flight", { concurrency: true }, () => {
  test("are bounded, further calls wait in order, and a worker does not wait", async (t) => {
    const proxy = await startProxy(t, ({ path }) => (path.includes("/held/") ? never() : undefined));
    const owner = new RaftQueue({ servers: [proxy.url], requestTimeoutMs: Infinity });
    const [first, others, queue, work] = [new AbortController(), new AbortController(), uniqueName(), uniqueName()];
    t.after(() => others.abort());
    void enqueue(owner, "held", 1, first.signal);
    void enqueue(owner, "held", 31, others.signal);
    const waiting = enqueue(owner, queue, 20);
    const sent = () => proxy.requests.filter(({ path }) => path.includes(queue)).map(({ body }) => JSON.parse(body).payload);

    startWorker(t, { queues: [work], handlers: { task: () => {} } }, owner);
    await jobWhere((await client.enqueue(work, { type: "task" })).id, ({ state }) => state === "succeeded");
    assert.deepEqual(sent(), []);
    first.abort();
    await waiting;
    assert.deepEqual(sent(), [...Array(20).keys()]);
  });

  test("fail definitely only if they were never sent", async (t) => {
    const proxy = await startProxy(t, never);
    const results = await enqueue(new RaftQueue({ servers: [proxy.url], requestTimeoutMs: 500, retryForMs: 0 }), "held", 200);
    assert.ok(results.some(({ reason }) => reason instanceof RequestFailedError && /stayed busy/.test(reason.message)));
    for (const { body } of proxy.requests) assert.equal(results[JSON.parse(body).payload].reason.name, "OutcomeUnknownError");
  });

  test("do not include most calls that wait for capacity", async (t) => {
    const [proxy, queue] = [await startProxy(t), uniqueName()];
    await api("PUT", `queues/${queue}`, { maxJobs: 1, onFull: "wait" });
    await client.enqueue(queue, {});
    const calls = Array.from({ length: 80 }, () => proxy.client.enqueue(queue, {}, { waitMs: 60_000 }));
    await until(() => proxy.requests.length === 2 * 80 - 16);
    await proxy.client.enqueue(uniqueName(), {});
    await api("PATCH", `queues/${queue}`, { maxJobs: 100 });
    assert.equal(new Set((await Promise.all(calls)).map(({ id }) => id)).size, 80);
  });

  test("take the waiting calls with them when they leave a frozen node", async (t) => {
    const frozen = await startProxy(t, never);
    await until(async () => {
      const results = await enqueue(new RaftQueue({ servers: [frozen.url, server] }), uniqueName(), 100);
      assert.ok(results.every(({ status }) => status === "fulfilled"));
      return frozen.requests.length > 0;
    });
    // On a busy machine, the client can leave the node before all of its 32 requests have arrived.
    assert.ok(frozen.requests.filter(({ path }) => path.includes("/jobs")).length <= 32);
  });
});
