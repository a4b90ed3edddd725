import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { JobCancelledError, JobDeadError, RaftQueue, RetryAfterError } from "raftqueue";
import { aborted, api, client, createToken, gate, jobsIn, jobWhere, startProxy, startWorker } from "../support.mjs";
import { leaseRequests, problem, uniqueName, until } from "../support.mjs";

/** Enqueues one job into a new queue, and starts a worker whose only handler is `run`. */
async function runJob(t, run, job = {}, options = {}) {
  const queue = uniqueName();
  const { id } = await client.enqueue(queue, job);
  return { id, queue, ...startWorker(t, { queues: [queue], handlers: { run }, ...options }) };
}

describe("handlers", { concurrency: true }, () => {
  test("jobs go to the handler of their type, and others are released with one warning per type", async (t) => {
    const queue = uniqueName();
    const jobs = await client.enqueueMany(queue, [{ type: "a" }, { type: "b" }, { type: "toString" }, { type: "toString" }, {}]);
    const worker = startWorker(t, { queues: [queue], handlers: { a: () => "A", b: async () => "B" } });
    assert.deepEqual([await client.waitForResult(jobs[0].id), await client.waitForResult(jobs[1].id)], ["A", "B"]);
    for (const { id } of jobs.slice(2)) {
      const job = await jobWhere(id, ({ state }) => state === "scheduled");
      assert.equal(job.attempt, 0);
      assert.match(job.attempts[0].reason, /no handler for jobs (of type toString|without a type)/);
    }
    assert.equal(worker.messages.filter((message) => message.includes("no handler")).length, 2);
  });

  test("the delay for an unknown type grows with the time since its first release", async (t) => {
    const proxy = await startProxy(t, async ({ path }, forward) => {
      const response = await forward();
      if (path !== "/v1/leases") return response;
      const { jobs } = JSON.parse(response.text);
      for (const { attempts } of jobs) {
        attempts.unshift({ outcome: "released", startedAt: new Date(Date.parse(attempts[0].startedAt) - 60_000) });
      }
      return { status: 200, text: JSON.stringify({ jobs }) };
    });
    const queue = uniqueName();
    await client.enqueue(queue, { type: "other" });
    startWorker(t, { queues: [queue], handlers: { run: assert.fail } }, proxy.client);
    const { body } = await until(() => proxy.requests.find(({ path }) => path.endsWith("/release")));
    assert.equal(JSON.parse(body).releases[0].delayMs, 30_000);
  });

  test("a worker leases no more jobs than it can run at first, and batches their acks", async (t) => {
    const [queue, held, proxy] = [uniqueName(), gate(), await startProxy(t)];
    const jobs = await client.enqueueMany(queue, Array(9).fill({}));
    let started = 0;
    startWorker(t, { queues: [queue], concurrency: 3, handlers: { run: () => (started++, held.opened) } }, proxy.client);
    await until(() => started === 3);
    assert.equal((await api("GET", `queues/${queue}`)).counts.leased, 3);
    held.open();
    await Promise.all(jobs.map(({ id }) => client.waitForResult(id)));
    assert.equal(leaseRequests(proxy)[1].finish.acks.length, 3);
  });

  test("a worker serves queues of several shards", async (t) => {
    const proxy = await startProxy(t);
    const queues = Array.from({ length: 32 }, uniqueName);
    const weighted = queues.map((name) => ({ name, weight: 1 }));
    const worker = startWorker(
      t,
      { queues: weighted, gracePeriodMs: 60_000, handlers: { run: (job) => job.queue } },
      proxy.client,
    );
    const results = queues.map(async (queue) => client.waitForResult((await client.enqueue(queue, {})).id));
    assert.deepEqual(await Promise.all(results), queues);
    await worker.stop();
    assert.ok(proxy.requests.some(({ path, key }) => path === "/v1/leases" && !key));
    assert.deepEqual(worker.messages, []);
  });

  test("whatever a handler throws fails the attempt", async (t) => {
    const circular = {};
    circular.self = circular;
    const thrown = [new Error("outer", { cause: new Error("inner") }), "lone \ud800", undefined, circular, "x".repeat(9 << 20)];
    const expected = [/^Error: outer[^]*Caused by: Error: inner/, /^lone �$/, /^undefined$/, /cannot be converted/, /^x{4000}/];
    for (const [i, error] of thrown.entries()) {
      const { id } = await runJob(t, () => Promise.reject(error), { maxAttempts: 1 });
      await assert.rejects(client.waitForResult(id), ({ job }) => expected[i].test(job.error));
    }
  });

  test("RetryAfterError replaces the backoff, and a failed attempt enqueues no follow-up", async (t) => {
    function run(job) {
      if (job.attempt > 1) return job.fence;
      job.followUp(job.queue, { delayMs: 1e9 });
      throw new RetryAfterError("busy", 0.5);
    }
    const { id, queue } = await runJob(t, run, { retry: { baseMs: 3_600_000 } });
    assert.ok(Number.isSafeInteger(await client.waitForResult(id)));
    assert.equal((await jobsIn(queue)).length, 1);
  });

  test("a job reschedules itself with a new payload and a follow-up", async (t) => {
    function run({ payload, queue, followUp, reschedule }) {
      if (payload === 2) return "done";
      followUp(queue, { payload: `after ${payload}`, delayMs: 1e9 });
      reschedule({ delayMs: 0, payload: payload + 1 });
    }
    const { id, queue } = await runJob(t, run, { payload: 0 });
    assert.equal(await client.waitForResult(id), "done");
    const children = (await jobsIn(queue)).filter(({ parent }) => parent === id);
    assert.deepEqual(
      children.map(({ payload }) => payload),
      ["after 0", "after 1"],
    );
  });

  test("an outcome that the cluster rejects fails its own attempt with the reason", async (t) => {
    const queue = uniqueName();
    const { token } = await createToken(["work", "enqueue"], [queue]);
    const handlers = {
      good: () => "fine",
      large: () => "x".repeat(2 << 20),
      huge: () => "x".repeat(9 << 20),
      bigint: () => 1n,
      priority: (job) => job.followUp(queue, { priority: 99 }),
      missing: (job) => job.followUp(queue, { dependsOn: ["none"] }),
      forbidden: (job) => job.followUp("elsewhere", {}),
      reschedule: (job) => job.reschedule({ delayMs: "soon" }),
    };
    const reasons = [
      /result/,
      /8 MiB/,
      /result cannot be stored as JSON[^]*BigInt/,
      /priority/,
      /rejected/,
      /rejected/,
      /delayMs/,
    ];
    const [good, ...bad] = await client.enqueueMany(
      queue,
      Object.keys(handlers).map((type) => ({ type, maxAttempts: 1 })),
    );
    startWorker(t, { queues: [queue], leaseMs: 3_600_000, handlers }, new RaftQueue({ token }));
    assert.equal(await client.waitForResult(good.id), "fine");
    for (const [i, { id }] of bad.entries()) {
      await assert.rejects(
        client.waitForResult(id),
        (error) => error instanceof JobDeadError && reasons[i].test(error.job.error),
      );
    }
  });

  test("invalid options are rejected", async () => {
    const valid = { queues: ["q"], handlers: { run() {} } };
    await assert.rejects(
      client.work({ ...valid, schemas: {}, signal: AbortSignal.abort() }),
      /schemas is an option of the client/,
    );
    for (const invalid of [{ queues: [] }, { queues: "q" }, { handlers: {} }, { handlers: { a: 1 } }, { concurrency: 0 }]) {
      await assert.rejects(client.work({ ...valid, ...invalid }), /queues|handler|concurrency/);
    }
    for (const invalid of [
      { leaseMs: NaN },
      { maxPrefetch: -1 },
      { maxPrefetch: 1.5 },
      { pullAheadMs: -1 },
      { pullAheadMs: NaN },
    ]) {
      await assert.rejects(client.work({ ...valid, ...invalid, signal: AbortSignal.abort() }), RegExp(Object.keys(invalid)[0]));
    }
    await assert.rejects(client.work({ ...valid, leaseMs: 1 }), { code: "invalid_request" });
  });
});

describe("running jobs", { concurrency: true }, () => {
  test("progress and log lines arrive while the job runs and when it ends", async (t) => {
    const held = gate();
    const { id } = await runJob(t, async ({ setProgress, log }) => {
      setProgress({ percent: 50 });
      log("half");
      await held.opened;
      setProgress({ percent: 100 });
      for (let i = 0; i < 5000; i++) log(`line ${i}`, "debug");
    });
    await jobWhere(id, ({ progress }) => progress?.percent === 50);
    assert.equal((await client.getJobLogs(id)).logs[0].message, "half");
    held.open();
    await client.waitForResult(id);
    assert.equal((await client.getJob(id)).progress.percent, 100);
    const { logs } = await client.getJobLogs(id);
    assert.ok(logs.some(({ message }) => /lines were dropped/.test(message)));
    assert.deepEqual([logs.at(-1).message, logs.at(-1).level], ["line 4999", "debug"]);
  });

  test("the lease is extended despite invalid progress, also while the worker stops", async (t) => {
    const [started, held] = [gate(), gate()];
    const run = (job) => (job.setProgress("x".repeat(5000)), started.open(), held.opened);
    const options = { leaseMs: 600, gracePeriodMs: Infinity };
    const { id, stop, messages } = await runJob(t, run, { retry: { baseMs: 3_600_000 } }, options);
    await started.opened;
    const stopped = stop();
    await jobWhere(id, ({ lease, startedAt }) => Date.parse(lease?.expiresAt) > Date.parse(startedAt) + 1500);
    held.open("finished");
    await stopped;
    assert.equal((await client.getJob(id)).result, "finished");
    assert.match(messages.join("\n"), /progress .* was discarded/);
  });

  test("cancelling a job aborts its handler", async (t) => {
    const started = gate();
    const { id } = await runJob(t, (job) => (started.open(job), aborted(job.signal)), { maxAttempts: 1 }, { leaseMs: 60_000 });
    const { signal, setProgress } = await started.opened;
    await client.cancelJob(id);
    setProgress(1); // The worker learns of the request with its next extension, which this causes.
    await assert.rejects(client.waitForResult(id), JobCancelledError);
    assert.equal(signal.reason.code, "cancelled");
  });

  test("a timeout ends the lease and aborts the handler", async (t) => {
    const ended = gate();
    await runJob(t, ({ signal }) => aborted(signal).catch(ended.open), { timeoutMs: 300, maxAttempts: 1 }, { leaseMs: 600 });
    assert.equal((await ended.opened).code, "lease_lost");
  });

  test("a lost lease is logged although the handler never returns", async (t) => {
    const ended = gate();
    const run = ({ signal }) => new Promise(() => aborted(signal).catch(ended.open));
    const { messages } = await runJob(t, run, { timeoutMs: 300, maxAttempts: 1 }, { leaseMs: 600 });
    await ended.opened;
    assert.match(messages.join("\n"), /lost its lease/);
  });

  for (const [kind, wait] of [
    ["observes", aborted],
    ["slowly cleans up after", (signal) => aborted(signal).finally(() => new Promise((end) => setTimeout(end, 2_000)))],
    ["ignores", () => new Promise(() => {})],
  ]) {
    test(`after the grace period, a job whose handler ${kind} its signal is released with its log`, async (t) => {
      const started = gate();
      let hasEnded = false;
      const run = ({ signal, log }) => (log("begun"), started.open(signal), wait(signal).finally(() => (hasEnded = true)));
      const { id, stop, messages } = await runJob(t, run);
      const signal = await started.opened;
      await stop();
      const warnings = messages.filter((message) => message.includes(id) && message.includes("is abandoned"));
      assert.deepEqual([hasEnded, warnings.length], kind === "ignores" ? [false, 1] : [true, 0]);
      const { state, attempt } = await client.getJob(id);
      assert.deepEqual([state, attempt, signal.reason.code], ["ready", 0, "shutdown"]);
      assert.equal((await client.getJobLogs(id)).logs[0].message, "begun");
    });
  }

  test("a token without the work role ends the worker", async (t) => {
    const { token } = await createToken(["enqueue"], ["q"]);
    const { done } = startWorker(t, { queues: ["q"], handlers: { run() {} } }, new RaftQueue({ token }));
    await assert.rejects(done, { name: "RequestFailedError", code: "forbidden" });
  });

  test("a worker that has failed says so while a job still runs", async (t) => {
    const [queue, started] = [uniqueName(), gate()];
    const { name, token } = await createToken(["work"], [queue]);
    await client.enqueue(queue, {});
    const handlers = { run: ({ signal }) => (started.open(), aborted(signal)) };
    const { messages } = startWorker(t, { queues: [queue], leaseMs: 3_600_000, handlers }, new RaftQueue({ token }));
    await started.opened;
    await api("DELETE", `tokens/${name}`);
    await client.enqueue(queue, {});
    await until(() => messages.some((message) => /The worker is stopping.*unauthorized/.test(message)));
  });

  test("a revoked token aborts the handler and ends the worker", async (t) => {
    const [queue, started] = [uniqueName(), gate()];
    const { name, token } = await createToken(["work"], [queue]);
    await client.enqueue(queue, { retry: { baseMs: 3_600_000 } });
    const handlers = { run: ({ signal }) => (started.open(signal), aborted(signal)) };
    const { done } = startWorker(t, { queues: [queue], concurrency: 1, leaseMs: 600, handlers }, new RaftQueue({ token }));
    const signal = await started.opened;
    await api("DELETE", `tokens/${name}`);
    await assert.rejects(done, { code: "unauthorized" });
    assert.equal(signal.reason.code, "lease_lost");
  });

  test("a revoked token ends the worker although a handler never returns", async (t) => {
    const [queue, started] = [uniqueName(), gate()];
    const proxy = await startProxy(t, () => (proxy.requests.length > 1 ? problem(401, "unauthorized") : undefined));
    await client.enqueue(queue, {});
    const handlers = { run: ({ signal }) => new Promise(() => started.open(signal)) };
    const { done } = startWorker(t, { queues: [queue], leaseMs: 600, handlers }, proxy.client);
    await assert.rejects(done, { code: "unauthorized" });
    assert.equal((await started.opened).reason.code, "lease_lost");
  });
});
