// Outcomes that are sent in the `finish` field of a lease request.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { PermanentError } from "raftqueue";
import { aborted, client, gate, jobWhere, leaseRequests, problem, startProxy, startWorker } from "../support.mjs";
import { uniqueName, until } from "../support.mjs";

const hasFinish = ({ body }) => body.includes('"finish"');
const separateAcks = (proxy) => proxy.requests.filter(({ path }) => path.endsWith("/ack"));

/** Runs jobs one at a time through a proxy. Their leases do not expire, so a lost outcome or grant makes the test fail. */
async function runJobs(t, count, intercept, options = {}) {
  const [queue, proxy] = [uniqueName(), await startProxy(t, intercept)];
  const jobs = await client.enqueueMany(queue, Array(count).fill({}));
  const defaults = { concurrency: 1, maxPrefetch: 0, leaseMs: 3_600_000, gracePeriodMs: 60_000 };
  const handlers = { run: (job) => job.attempt };
  const worker = startWorker(t, { queues: [queue], handlers, ...defaults, ...options }, proxy.client);
  return { proxy, jobs, worker, results: () => Promise.all(jobs.map(({ id }) => client.waitForResult(id))) };
}

describe("outcomes", { concurrency: true }, () => {
  test("are sent with the next lease request, which does not wait, and each job gets its own result", async (t) => {
    const [queue, proxy] = [uniqueName(), await startProxy(t)];
    const handlers = {
      later: (job) => job.reschedule({ delayMs: 1e9 }),
      dead: () => Promise.reject(new PermanentError("no")),
      invalid: (job) => job.followUp(queue, { dependsOn: ["none"] }),
      good: (job) => (job.log("line"), "fine"),
    };
    const specs = Object.keys(handlers).map((type) => ({ type, maxAttempts: 1 }));
    const [later, dead, invalid, good] = await client.enqueueMany(queue, specs);
    const worker = startWorker(t, { queues: [queue], handlers }, proxy.client);
    await assert.rejects(client.waitForResult(invalid.id), /rejected the job's ack/);
    await assert.rejects(client.waitForResult(dead.id), /PermanentError: no/);
    assert.equal(await client.waitForResult(good.id), "fine");
    assert.equal((await client.getJobLogs(good.id)).logs[0].message, "line");
    await jobWhere(later.id, ({ runs }) => runs === 1);
    const { finish, waitMs, maxJobs } = leaseRequests(proxy)[1];
    assert.deepEqual([finish.acks.length, finish.nacks.length, finish.reschedules.length, waitMs, maxJobs], [2, 1, 1, 0, 10]);
    assert.equal(worker.messages.length, 2);
  });

  test("need one request per job at a concurrency of 1, and are followed by a long poll", async (t) => {
    const { proxy, results } = await runJobs(t, 3);
    assert.deepEqual(await results(), [1, 1, 1]);
    await until(() => proxy.requests.length === 5);
    assert.deepEqual(
      leaseRequests(proxy).map(({ waitMs, finish }) => finish?.acks.length ?? waitMs),
      [10_000, 1, 1, 1, 10_000],
    );
  });

  test("wait neither for a long poll nor for another handler", async (t) => {
    const held = gate();
    let started = 0;
    const run = ({ signal }) => (started++ === 0 ? held.opened : aborted(signal));
    const intercept = ({ path, closed }) => (path === "/v1/leases" && started > 0 ? aborted(closed) : undefined);
    const { proxy, jobs } = await runJobs(t, 2, intercept, { concurrency: 3, gracePeriodMs: 0, handlers: { run } });
    await until(() => proxy.requests.length === 2);
    held.open("done");
    assert.equal(await client.waitForResult(jobs[0].id), "done");
    started = 0; // The proxy forwards the requests of the shutdown.
  });

  for (const [what, response] of [
    ["is overloaded", problem(503, "overloaded")],
    ["breaks the connection", "drop"],
  ]) {
    test(`are sent separately while a node ${what} for lease requests, whose retries keep their body`, async (t) => {
      let isBroken = true;
      const { proxy, jobs, results } = await runJobs(t, 2, (request) => (isBroken && hasFinish(request) ? response : undefined));
      await client.waitForResult(jobs[0].id);
      isBroken = false;
      assert.deepEqual(await results(), [1, 1]);
      const [first, second] = proxy.requests.filter(hasFinish);
      assert.deepEqual([second.key, second.body], [first.key, first.body]);
    });
  }

  for (const response of [problem(400, "invalid_request"), problem(429, "quota_exceeded"), { status: 413, text: "<html>" }]) {
    test(`are sent separately after a ${response.status}, and the lease request is repeated under a new key`, async (t) => {
      const { proxy, results, worker } = await runJobs(t, 2, (request) => (hasFinish(request) ? response : undefined));
      assert.deepEqual(await results(), [1, 1]);
      const keys = proxy.requests.filter(({ path }) => path === "/v1/leases").map(({ key }) => key);
      assert.equal(new Set(keys).size, keys.length);
      assert.deepEqual(worker.messages, []);
    });
  }

  for (const results of [[{ status: "not_applied" }], [{ status: "unknown" }], undefined]) {
    test(`are sent separately if their result is ${results?.[0].status ?? "missing"}`, async (t) => {
      const response = { status: 200, text: JSON.stringify({ jobs: [], results }) };
      const run = await runJobs(t, 1, (request) => (hasFinish(request) ? response : undefined));
      assert.deepEqual(await run.results(), [1]);
    });
  }

  test("are followed by no lease request for as long as the node asks", async (t) => {
    // The separate ack shows that the response has arrived, and the second slot would allow another request at once.
    const response = { status: 200, text: JSON.stringify({ jobs: [], results: [{ status: "unknown" }], retryAfterMs: 1e9 }) };
    const intercept = (request) => (hasFinish(request) ? response : undefined);
    const { proxy, results, worker } = await runJobs(t, 1, intercept, { concurrency: 2 });
    await results();
    await worker.stop();
    assert.equal(leaseRequests(proxy).length, 2);
  });

  test("count, and the jobs granted with them are released, if the worker stops during the request", async (t) => {
    const granted = gate();
    const { proxy, jobs, worker } = await runJobs(t, 2, async (request, forward) => {
      if (proxy.requests.length !== 2) return undefined;
      granted.open(await forward());
      return aborted(request.closed);
    });
    await granted.opened;
    await worker.stop();
    const [first, second] = await Promise.all(jobs.map(({ id }) => client.getJob(id)));
    assert.deepEqual([first.state, second.state, second.attempt, worker.messages], ["succeeded", "ready", 0, []]);
  });

  test("occupy their slots while they are unconfirmed, without prefetch", async (t) => {
    const held = gate();
    const unknown = { status: 200, text: JSON.stringify({ jobs: [], results: [{ status: "unknown" }] }) };
    let isHeld = true;
    const { proxy, results } = await runJobs(t, 2, (request) => {
      if (request.path.endsWith("/ack") && separateAcks(proxy).length === 2) held.open();
      return isHeld && request.body.includes('"acks"') ? unknown : undefined;
    });
    await held.opened;
    assert.equal(leaseRequests(proxy).length, 2);
    isHeld = false;
    assert.deepEqual(await results(), [1, 1]);
  });

  test("are sent separately if they do not fit into the request", async (t) => {
    const run = () => "x".repeat(400_000);
    const { proxy, results } = await runJobs(t, 3, undefined, { concurrency: 3, handlers: { run } });
    await results();
    assert.deepEqual([leaseRequests(proxy)[1].finish.acks.length, JSON.parse(separateAcks(proxy)[0].body).acks.length], [2, 1]);
  });
});

test("pullAheadMs runs a scheduled job early, but not one beyond the horizon", async (t) => {
  const queue = uniqueName();
  const [far, near] = await client.enqueueMany(queue, [{ delayMs: 7_200_000 }, { delayMs: 1_800_000 }]);
  const worker = startWorker(t, { queues: [queue], pullAheadMs: 3_600_000, handlers: { run: () => "early" } });
  assert.equal(await client.waitForResult(near.id), "early");
  await worker.stop();
  assert.equal((await client.getJob(far.id)).state, "scheduled");
});
