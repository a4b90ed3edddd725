import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { runInNewContext } from "node:vm";
import { batchHandler, JobCancelledError, PermanentError, RetryAfterError } from "raftqueue";
import { aborted, client, gate, jobsIn, jobWhere, startWorker, uniqueName, until } from "../support.mjs";

/** Enqueues jobs into a new queue, and starts a worker with a batch handler. `calls` has the ids of each call. */
async function runBatches(t, specs, handle, batchOptions, options = {}) {
  const [queue, calls] = [uniqueName(), []];
  const ids = (await client.enqueueMany(queue, specs)).map(({ id }) => id);
  const run = batchHandler((jobs) => (calls.push(jobs.map(({ id }) => id)), handle(jobs)), batchOptions);
  const worker = startWorker(t, { queues: [queue], handlers: { run }, ...options });
  return { ...worker, queue, ids, calls, results: () => Promise.all(ids.map((id) => client.waitForResult(id))) };
}

const jobs = (count, spec = {}) => Array(count).fill(spec);
const nothing = () => {};

/** Resolves when the worker has extended the job's lease, which shows that the job has joined its batch. */
async function joined(id) {
  const { lease } = await jobWhere(id, (job) => job.lease);
  await jobWhere(id, (job) => job.lease?.expiresAt > lease.expiresAt);
}

describe("a batch handler", { concurrency: true }, () => {
  test("is called as soon as a batch is full, and the concurrency defaults to its size", async (t) => {
    const run = await runBatches(t, jobs(60), nothing, { maxSize: 20, maxWaitMs: Infinity });
    await run.results();
    assert.deepEqual([run.calls.map(({ length }) => length), run.calls.flat().sort()], [[20, 20, 20], run.ids]);
  });

  test("can be ordered for more types than a lease request can name", async (t) => {
    const queue = uniqueName();
    const ordered = batchHandler(() => ["done"], { ordered: true, maxSize: 1 });
    const handlers = Object.fromEntries(Array.from({ length: 101 }, (_, number) => [`type-${number}`, ordered]));
    const [{ id }] = await client.enqueueMany(queue, [{ type: "type-100", group: "customer" }]);
    startWorker(t, { queues: [queue], handlers: { ...handlers, nothing } });
    assert.equal(await client.waitForResult(id), "done");
  });

  test("gets the last retry of a job alone, so that a bad job does not make the others dead", async (t) => {
    const specs = [0, 1, 2].map((payload) => ({ payload, maxAttempts: 2 }));
    function handle(batch) {
      if (batch.some(({ payload }) => payload === 0)) throw new RetryAfterError("A job is bad.", 1);
    }
    const run = await runBatches(t, specs, handle, { maxSize: 3, maxWaitMs: Infinity });
    await jobWhere(run.ids[0], ({ state }) => state === "dead");
    await Promise.all(run.ids.slice(1).map((id) => client.waitForResult(id)));
  });

  for (const [what, collect] of [
    ["Promise.allSettled", (promises) => Promise.allSettled(promises)],
    ["promises", (promises) => promises],
  ]) {
    test(`can return the entries of ${what}`, async (t) => {
      const handle = () => collect([Promise.resolve(1), Promise.reject(new Error("an error")), Promise.reject("a string")]);
      const { ids } = await runBatches(t, jobs(3, { maxAttempts: 1 }), handle, { maxSize: 3 });
      assert.equal(await client.waitForResult(ids[0]), 1);
      await assert.rejects(client.waitForResult(ids[1]), /an error/);
      await assert.rejects(client.waitForResult(ids[2]), /a string/);
    });
  }

  test("gets each job alone after it throws a permanent error, with its steps but without its follow-ups", async (t) => {
    let firstCall;
    let charges = 0;
    async function handle(batch) {
      for (const job of (firstCall ??= batch)) job.followUp(job.queue, { payload: "discarded", delayMs: 1e9 });
      for (const job of batch) {
        await job.step("charge", () => charges++);
        job.followUp(job.queue, { payload: "kept", delayMs: 1e9 });
        if (job.payload === 1) throw new PermanentError("bad");
      }
    }
    const run = await runBatches(
      t,
      [0, 1, 2].map((payload) => ({ payload, maxAttempts: 1 })),
      handle,
      { maxSize: 3 },
    );
    await Promise.allSettled(run.ids.map((id) => client.waitForResult(id)));
    const all = (await jobsIn(run.queue)).map(({ finishedAt, state, payload }) => (finishedAt ? state : payload));
    assert.deepEqual([all, charges], [["succeeded", "dead", "succeeded", "kept", "kept"], 3]);
    assert.deepEqual(run.calls, [run.ids, ...run.ids.map((id) => [id])]);
  });

  for (const [what, types, concurrency, size] of [
    ["fills its batch next to another one by default", "ab".repeat(10), undefined, 10],
    ["runs at once if all slots wait and its batch is the fullest", "bbbbbbaaaa", 10, 6],
  ]) {
    test(what, async (t) => {
      const queue = uniqueName();
      const [first] = await client.enqueueMany(
        queue,
        [...types].map((type) => ({ type })),
      );
      const sizes = () => batchHandler((batch) => batch.map(() => batch.length), { maxSize: 10, maxWaitMs: 3_600_000 });
      startWorker(t, { queues: [queue], handlers: { a: sizes(), b: sizes() }, concurrency });
      assert.equal((await jobWhere(first.id, ({ result }) => result)).result, size);
    });
  }

  test("collects jobs from several responses and of all its types, next to a plain handler", async (t) => {
    const queue = uniqueName();
    const both = batchHandler((batch) => batch.map(() => batch.length), { maxSize: 2, maxWaitMs: Infinity });
    startWorker(t, { queues: [queue], handlers: { a: both, b: both, plain: () => "plain" } });
    const [a, plain] = await client.enqueueMany(queue, [{ type: "a" }, { type: "plain" }]);
    assert.equal(await client.waitForResult(plain.id), "plain");
    const b = await client.enqueue(queue, { type: "b" });
    assert.deepEqual([await client.waitForResult(a.id), await client.waitForResult(b.id)], [2, 2]);
  });

  test("gives each job its own outcome, log and follow-ups", async (t) => {
    const next = uniqueName();
    function handle(batch) {
      for (const job of batch) (job.log(job.id), job.followUp(next, { payload: job.id }));
      batch[1].reschedule({ delayMs: 1e9 });
      const errors = [new Error("a"), new PermanentError("b"), new RetryAfterError("c", 1e9), runInNewContext("new Error('d')")];
      return [{ error: "only data" }, undefined, ...errors, 1n];
    }
    const run = await runBatches(t, jobs(7, { retry: { baseMs: 3_600_000 } }), handle, { maxSize: 7 });
    const ended = await Promise.all(run.ids.map((id) => jobWhere(id, (job) => job.attempts?.[0]?.endedAt)));
    assert.deepEqual(
      ended.map(({ state, attempts }) => `${state} ${attempts[0].outcome}`),
      [
        "succeeded succeeded",
        "scheduled rescheduled",
        "scheduled failed",
        "dead failed",
        ...jobs(2, "scheduled failed"),
        "dead failed",
      ],
    );
    assert.deepEqual(ended[0].result, { error: "only data" });
    assert.equal(Date.parse(ended[4].runAt) - Date.parse(ended[4].attempts[0].endedAt), 1e9);
    assert.equal((await client.getJobLogs(run.ids[2])).logs[0].message, run.ids[2]);
    await until(async () => (await jobsIn(next)).length >= 2);
    assert.deepEqual((await jobsIn(next)).map(({ payload }) => payload).sort(), run.ids.slice(0, 2));
  });

  for (const [what, handle, error] of [
    ["throws", () => assert.fail("on purpose"), /on purpose/],
    ["returns too few entries", () => [1], /array of length 2, but returned an array of length 1/],
    ["returns no array", () => "ab", /returned another value/],
    ["reorders its jobs", (batch) => batch.reverse(), /read only/],
  ]) {
    test(`fails all jobs of the call if it ${what}`, async (t) => {
      const run = await runBatches(t, jobs(2, { maxAttempts: 1 }), handle, { maxSize: 2 });
      for (const id of run.ids) await assert.rejects(client.waitForResult(id), error);
    });
  }

  test("fails all jobs if it is ordered and returns too few entries without an error", async (t) => {
    const run = await runBatches(t, jobs(2, { maxAttempts: 1 }), () => [1], { maxSize: 2, ordered: true });
    for (const id of run.ids) await assert.rejects(client.waitForResult(id), /array of length 2/);
  });

  test("does not get a job that was cancelled or lost its lease while it waited", async (t) => {
    const specs = [{}, { timeoutMs: 200, maxAttempts: 1 }, {}];
    const options = { leaseMs: 1_500, gracePeriodMs: Infinity };
    const run = await runBatches(t, specs, nothing, { maxWaitMs: Infinity }, options);
    await joined(run.ids[0]);
    await client.cancelJob(run.ids[0]);
    await assert.rejects(client.waitForResult(run.ids[0]), JobCancelledError);
    const losses = (id) => run.messages.filter((message) => message.includes(id) && message.includes("lost its lease")).length;
    // On a busy machine, the cancelled job's lease can expire, and the worker learns of that only with its next extension.
    const expiries = (await client.getJob(run.ids[0])).attempts.filter(({ error }) => error === "lease expired").length;
    await until(() => losses(run.ids[0]) >= expiries && losses(run.ids[1]) > 0);
    await run.stop();
    assert.deepEqual([run.calls, (await client.getJob(run.ids[2])).state], [[[run.ids[2]]], "succeeded"]);
  });

  test("sees the cancellation of one job during the call", async (t) => {
    const started = gate();
    const handle = async ([first]) => (started.open(first), [await aborted(first.signal).catch((error) => error), "done"]);
    const run = await runBatches(t, jobs(2), handle, { maxSize: 2 });
    const { setProgress } = await started.opened;
    await client.cancelJob(run.ids[0]);
    setProgress(1); // The worker learns of the request with its next extension, which this causes.
    await assert.rejects(client.waitForResult(run.ids[0]), JobCancelledError);
    assert.equal(await client.waitForResult(run.ids[1]), "done");
  });

  test("has its jobs released after the grace period", async (t) => {
    const run = await runBatches(t, jobs(2), ([{ signal }]) => aborted(signal), { maxSize: 2 });
    await until(() => run.calls.length > 0);
    await run.stop();
    for (const { state, attempt } of await jobsIn(run.queue)) assert.deepEqual([state, attempt], ["ready", 0]);
  });

  test("rejects invalid options", async () => {
    assert.throws(() => batchHandler({}), /not a function/);
    for (const options of [{ maxSize: 0 }, { maxSize: 1.5 }, { maxWaitMs: -1 }, { maxWaitMs: NaN }]) {
      assert.throws(() => batchHandler(nothing, options), new RegExp(Object.keys(options)[0]));
    }
    const options = { queues: ["q"], concurrency: 99, handlers: { run: batchHandler(nothing) }, signal: AbortSignal.abort() };
    await assert.rejects(client.work(options), /at least the maxSize of 100/);
  });
});
