import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { OutcomeUnknownError, RaftQueue, RequestFailedError } from "raftqueue";
import { aborted, client, deadServer, gate, jobsIn, problem, server, startProxy, startWorker } from "../support.mjs";
import { createToken, jobWhere, uniqueName, until } from "../support.mjs";

/** Returns an interceptor that lets the node apply the first matching request, and drops its response. */
function loseFirstResponse(matches) {
  let lost = false;
  return async (request, forward) => {
    const response = await forward();
    if (lost || !matches(request, response)) return response;
    lost = true;
    return "drop";
  };
}

const hasGrant = (request, response) => request.path === "/v1/leases" && JSON.parse(response.text).jobs.length > 0;

describe("a client", { concurrency: true }, () => {
  test("fails over from dead, frozen and unavailable nodes", async (t) => {
    const frozen = await startProxy(t, () => new Promise(() => {}));
    const unavailable = await startProxy(t, () => problem(503, "no_leader"));
    // A client starts with a random server, so new clients are created until both faulty ones were used.
    const queue = uniqueName();
    let calls = 0;
    await until(async () => {
      const options = { servers: [frozen.url, deadServer, unavailable.url, server], requestTimeoutMs: 300, retryForMs: 90_000 };
      await new RaftQueue(options).enqueue(queue, { payload: calls++ });
      return frozen.requests.length > 0 && unavailable.requests.length > 0;
    });
    assert.equal((await jobsIn(queue)).length, calls);
  });

  test("leaves a frozen node without waiting for a timeout, also with a custom fetch", async (t) => {
    const frozen = await startProxy(t, () => new Promise(() => {}));
    await until(async () => {
      await new RaftQueue({ servers: [frozen.url, server], requestTimeoutMs: Infinity, fetch }).enqueue(uniqueName(), {});
      return frozen.requests.length > 0;
    });
  });

  test("repeats a batch whose response was lost, with the same key and body", async (t) => {
    const proxy = await startProxy(
      t,
      loseFirstResponse(() => true),
    );
    const queue = uniqueName();
    const jobs = await Promise.all([1, 2, 3].map((payload) => proxy.client.enqueue(queue, { payload })));
    const [first, second] = proxy.requests;
    assert.deepEqual([second.key, second.body], [first.key, first.body]);
    assert.deepEqual(
      (await jobsIn(queue)).map(({ id }) => id),
      jobs.map(({ id }) => id),
    );
  });

  test("reports that nothing was applied if no node was reached or all refused", async (t) => {
    const unavailable = await startProxy(t, () => problem(503, "no_leader"));
    for (const servers of [[deadServer], ["http://localhost:2"], ["http://127.0.0.1:1"], [deadServer, unavailable.url]]) {
      await assert.rejects(new RaftQueue({ servers, retryForMs: 0 }).enqueue("q", {}), RequestFailedError);
    }
  });

  test("reports an unknown outcome after any ambiguous attempt, and does not split the batch", async (t) => {
    for (const ambiguous of [
      "drop",
      problem(504, "outcome_unknown"),
      problem(500, "internal"),
      { status: 503, text: "<html>" },
    ]) {
      const proxy = await startProxy(t, () => (proxy.requests.length === 1 ? ambiguous : problem(429, "queue_full")));
      const outcomes = await Promise.allSettled([proxy.client.enqueue("q", {}), proxy.client.enqueue("q", {})]);
      for (const { reason } of outcomes) assert.ok(reason instanceof OutcomeUnknownError, reason);
      assert.equal(new Set(proxy.requests.map(({ key }) => key)).size, 1);
    }
  });

  test("follows no redirect", async (t) => {
    const target = await startProxy(t);
    const proxy = await startProxy(t, ({ path }) => ({ status: 307, headers: { Location: target.url + path } }));
    await assert.rejects(proxy.client.enqueue("q", {}), { code: "invalid_response", status: 307 });
    assert.equal(target.requests.length, 0);
  });

  test("completes the other calls of a request when one caller aborts", async (t) => {
    const held = gate();
    const proxy = await startProxy(t, () => held.opened);
    const [queue, controller] = [uniqueName(), new AbortController()];
    const [first, second] = [proxy.client.enqueue(queue, {}, { signal: controller.signal }), proxy.client.enqueue(queue, {})];
    await until(() => proxy.requests.length > 0);
    controller.abort();
    await assert.rejects(first, { name: "AbortError" });
    held.open();
    assert.equal((await second).state, "ready");
  });

  test("uses the given fetch", async () => {
    const urls = [];
    const custom = new RaftQueue({ fetch: (url, init) => (urls.push(url), fetch(url, init)) });
    await custom.getJob("none");
    assert.equal(urls[0], `${server}/v1/jobs/none`);
  });
});

describe("a worker", { concurrency: true }, () => {
  for (const [what, matches] of [
    ["grant", hasGrant],
    ["ack", ({ body }) => body.includes('"acks"')],
  ]) {
    test(`runs a job and enqueues its follow-up once although the response to the ${what} is lost`, async (t) => {
      const proxy = await startProxy(t, loseFirstResponse(matches));
      const [queue, next] = [uniqueName(), uniqueName()];
      const { id } = await client.enqueue(queue, {});
      const handlers = { run: (job) => (job.followUp(next, {}), job.attempt) };
      const worker = startWorker(t, { queues: [queue], handlers, leaseMs: 3_600_000, gracePeriodMs: 60_000 }, proxy.client);
      assert.equal(await client.waitForResult(id), 1);
      await worker.stop();
      await until(async () => (await jobsIn(next)).length > 0);
      assert.equal((await jobsIn(next)).length, 1);
      assert.deepEqual(worker.messages, []);
    });
  }

  test("keeps the key of a lease request throughout an outage", async (t) => {
    const proxy = await startProxy(t, loseFirstResponse(hasGrant));
    const queue = uniqueName();
    const { id } = await client.enqueue(queue, {});
    const impatient = new RaftQueue({ servers: [proxy.url], retryForMs: 0 });
    const worker = startWorker(t, { queues: [queue], leaseMs: 3_600_000, handlers: { run: (job) => job.attempt } }, impatient);
    assert.equal(await client.waitForResult(id), 1);
    assert.match(worker.messages[0], /keeps trying/);
  });

  test("repeats outcomes that were not applied or are unknown", async (t) => {
    const statuses = ["unknown", "not_applied", "unknown"];
    const proxy = await startProxy(t, ({ body }) => {
      if (!body.includes('"acks"') || statuses.length === 0) return undefined;
      return { status: 200, text: JSON.stringify({ jobs: [], results: [{ status: statuses.shift() }] }) };
    });
    const queue = uniqueName();
    startWorker(t, { queues: [queue], leaseMs: 3_600_000, handlers: { run: (job) => job.attempt } }, proxy.client);
    assert.equal(await client.waitForResult((await client.enqueue(queue, {})).id), 1);
  });

  test("stores log lines once although the response to an extension is lost", async (t) => {
    const isExtension = ({ path }) => path.endsWith("/extend");
    const proxy = await startProxy(t, loseFirstResponse(isExtension));
    const queue = uniqueName();
    async function run({ log }) {
      log("one");
      await until(() => proxy.requests.some(isExtension));
      log("two");
    }
    startWorker(t, { queues: [queue], handlers: { run } }, new RaftQueue({ servers: [proxy.url], retryForMs: 0 }));
    const { id } = await client.enqueue(queue, {});
    await client.waitForResult(id);
    assert.deepEqual(
      (await client.getJobLogs(id)).logs.map(({ message }) => message),
      ["one", "two"],
    );
  });

  test("aborts a handler when its lease has expired and no node responds", async (t) => {
    let isCutOff = false;
    const proxy = await startProxy(t, () => (isCutOff ? "drop" : undefined));
    const [queue, ended] = [uniqueName(), gate()];
    await client.enqueue(queue, {});
    const run = ({ signal }) => ((isCutOff = true), aborted(signal).catch(ended.open));
    const impatient = new RaftQueue({ servers: [proxy.url], retryForMs: 0 });
    startWorker(t, { queues: [queue], concurrency: 1, leaseMs: 200, handlers: { run } }, impatient);
    assert.equal((await ended.opened).code, "lease_lost");
    isCutOff = false;
  });

  test("acks a job that finishes while an extension of its expired lease is in flight", async (t) => {
    const [queue, finished] = [uniqueName(), gate()];
    const { id } = await client.enqueue(queue, { maxAttempts: 1 });
    // The node refuses to extend the lease of a dead job, and the token may not read the job. A late ack still counts.
    const { token } = await createToken(["work"], [queue]);
    const proxy = await startProxy(t, async ({ path }) => {
      if (!path.endsWith("/extend")) return;
      await jobWhere(id, ({ state }) => state === "dead");
      finished.open("done");
    });
    const owner = new RaftQueue({ servers: [proxy.url], token });
    const options = { queues: [queue], leaseMs: 200, gracePeriodMs: Infinity, handlers: { run: () => finished.opened } };
    const worker = startWorker(t, options, owner);
    await finished.opened;
    await worker.stop();
    assert.equal(await client.waitForResult(id), "done");
  });
});
