import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { JobCancelledError, JobDeadError, PermanentError, RaftQueue, RequestFailedError, WaitTimeoutError } from "raftqueue";
import { api, client, createToken, jobsIn, jobWhere, startProxy, startWorker, uniqueName, until } from "../support.mjs";

describe("jobs", { concurrency: true }, () => {
  test("a job is stored with its options, and can be cancelled", async () => {
    const runAt = new Date("2090-01-02T03:04:05.006Z");
    const stored = { type: "a", payload: { text: "ü😀" }, priority: 7, group: "g", maxAttempts: 3, tags: ["t"], source: "test" };
    const more = { headers: { h: "v" }, limits: ["l"] };
    const durations = { retry: { backoff: "fixed", baseMs: 5 }, expireAfterMs: 9, timeoutMs: 9, keepMs: 1e6, keepDeadMs: 9 };
    const { id, ...rest } = await client.enqueue(uniqueName(), { ...stored, ...more, ...durations, runAt });
    assert.deepEqual(rest, { state: "scheduled", duplicate: false, replaced: false });
    const job = await client.getJob(id);
    assert.deepEqual(job, { ...job, ...stored, ...more, runAt: runAt.toISOString() });
    assert.equal((await client.cancelJob(id)).state, "cancelled");
    await assert.rejects(client.waitForResult(id), JobCancelledError);
  });

  test("force cancels a running job", async () => {
    const queue = uniqueName();
    const { id } = await client.enqueue(queue, {});
    await api("POST", "leases", { queues: [queue] });
    assert.equal((await client.cancelJob(id)).state, "leased");
    assert.equal((await client.cancelJob(id, { force: true })).state, "cancelled");
  });

  test("a binary payload comes back as bytes", async () => {
    const payload = Uint8Array.from({ length: 200_000 }, (_, i) => i);
    const { id } = await client.enqueue(uniqueName(), { payload, contentType: "image/png" });
    assert.deepEqual((await client.getJob(id)).payload, payload);
  });

  test("a missing job is undefined, and an id cannot name another resource", async () => {
    assert.equal(await client.getJob("none"), undefined);
    assert.equal(await client.cancelJob("a/b"), undefined);
    await assert.rejects(client.waitForResult("none"), { name: "RequestFailedError", code: "job_not_found" });
    for (const id of ["", "..", undefined]) await assert.rejects(client.getJob(id), TypeError);
  });

  test("a misspelled option is an error that names it", async () => {
    await assert.rejects(client.enqueue(uniqueName(), { delay: 5 }), (error) => error.errors[0].pointer === "/delay");
  });

  test("a value that JSON would turn into nothing is an error", async () => {
    const queue = uniqueName();
    for (const job of [{ delayMs: NaN }, { runAt: new Date("soon") }, { maxAttempts: Infinity }, { retry: { baseMs: NaN } }]) {
      const expected = { name: "RangeError", message: new RegExp(`^${Object.keys(job)}`) };
      await assert.rejects(client.enqueue(queue, job), expected);
      await assert.rejects(client.putSchedule(queue, { everyMs: 1e9, queue, job }), expected);
    }
    await assert.rejects(client.enqueue(queue, { payload: new ArrayBuffer(2) }), /Uint8Array/);
    await client.enqueue(queue, { payload: { ratio: null } });
    assert.equal((await jobsIn(queue)).length, 1);
  });

  test("the caller's idempotency key prevents a second job", async () => {
    const queue = uniqueName();
    const enqueue = () => client.enqueue(queue, { payload: 1 }, { idempotencyKey: "order 7" });
    assert.deepEqual(await enqueue(), await enqueue());
    await assert.rejects(client.enqueue(queue, {}, { idempotencyKey: "ü" }), TypeError);
    assert.equal((await jobsIn(queue)).length, 1);
  });

  test("enqueueMany is atomic and resolves refs", async () => {
    const queue = uniqueName();
    await assert.rejects(client.enqueueMany(queue, [{}, { priority: 99 }]), RequestFailedError);
    assert.deepEqual(await client.enqueueMany(queue, []), []);
    const [first, second] = await client.enqueueMany(queue, [{ ref: "a" }, { dependsOn: ["#a"] }]);
    assert.equal(second.state, "blocked");
    assert.equal((await jobsIn(queue)).length, 2);
    const dependencies = [];
    for await (const { id } of client.listDependencies(second.id)) dependencies.push(id);
    assert.deepEqual(dependencies, [first.id]);
  });
});

describe("batching", { concurrency: true }, () => {
  test("concurrent calls share requests within the limits, and each gets its own job", async (t) => {
    const proxy = await startProxy(t);
    const queue = uniqueName();
    const { signal } = new AbortController();
    const jobs = await Promise.all(
      Array.from({ length: 1500 }, (_, i) => proxy.client.enqueue(queue, { payload: i }, { signal })),
    );
    assert.deepEqual(proxy.requests.map(({ body }) => JSON.parse(body).jobs.length).sort(), [1000, 500]);
    for (const i of [0, 999, 1000, 1499]) assert.equal((await client.getJob(jobs[i].id)).payload, i);
  });

  test("large jobs are spread over requests of at most 8 MiB", async (t) => {
    const proxy = await startProxy(t);
    const queue = uniqueName();
    await Promise.all(Array.from({ length: 9 }, () => proxy.client.enqueue(queue, { payload: "€".repeat(340_000) })));
    assert.ok(proxy.requests.every(({ body }) => Buffer.byteLength(body) <= 8 << 20));
    await assert.rejects(client.enqueue(queue, { payload: "x".repeat(9 << 20) }), RequestFailedError);
  });

  test("an invalid job, a conflict or an abort affects only its own caller", async () => {
    const queue = uniqueName();
    const holder = await client.enqueue(queue, { unique: { key: "k" } });
    const controller = new AbortController();
    const calls = [{}, { priority: 99 }, { unique: { key: "k", onConflict: "reject" } }, { unique: { key: "k" } }, { ref: "a" }]
      .concat({ dependsOn: ["#a"] }, { payload: 1n })
      .map((job) => client.enqueue(queue, job));
    calls.push(client.enqueue(queue, {}, { signal: controller.signal }));
    controller.abort();
    const outcomes = await Promise.allSettled(calls);
    assert.deepEqual(
      outcomes.map(({ value, reason }) => value?.duplicate ?? (reason instanceof RequestFailedError ? reason.code : reason.name)),
      [false, "invalid_request", "unique_conflict", true, false, "invalid_request", "TypeError", "AbortError"],
    );
    assert.equal(outcomes[2].reason.jobId, holder.id);
    assert.equal((await jobsIn(queue)).length, 3);
  });

  test("calls in one request that have the same unique key create one job", async () => {
    for (const [onConflict, second, payload] of [
      ["return", true, 1],
      ["replace", true, 2],
      ["reject", "unique_conflict", 1],
    ]) {
      const queue = uniqueName();
      const calls = [1, 2].map((payload) => client.enqueue(queue, { payload, unique: { key: "k", onConflict } }));
      const outcomes = (await Promise.allSettled(calls)).map(({ value, reason }) => value?.duplicate ?? reason.code);
      assert.deepEqual([outcomes, (await jobsIn(queue)).map((job) => job.payload)], [[false, second], [payload]]);
    }
  });

  test("a full queue accepts the jobs that fit", async () => {
    const queue = uniqueName();
    await api("PUT", `queues/${queue}`, { maxJobs: 3, onFull: "reject" });
    const outcomes = await Promise.allSettled([1, 2, 3, 4, 5].map((payload) => client.enqueue(queue, { payload })));
    assert.deepEqual(
      outcomes.map(({ reason }) => reason?.code),
      [undefined, undefined, undefined, "queue_full", "queue_full"],
    );
  });
});

describe("results", { concurrency: true }, () => {
  const handlers = {
    run({ payload }) {
      if (payload === "die") throw new PermanentError("no such file");
      return payload;
    },
  };

  test("a dead job is reported as dead, also in a queue with a dead letter queue", async (t) => {
    // Some of the dead letter queues are in the other shard.
    for (const settings of [{}, ...Array.from({ length: 8 }, () => ({ deadLetterQueue: uniqueName() }))]) {
      const queue = uniqueName();
      await api("PUT", `queues/${queue}`, settings);
      startWorker(t, { queues: [queue], handlers });
      const { id } = await client.enqueue(queue, { payload: "die" });
      const isDead = (error) => error instanceof JobDeadError && /no such file/.test(error);
      await assert.rejects(client.waitForResult(id), isDead);
      if (settings.deadLetterQueue) await jobWhere(id, ({ movedTo }) => movedTo);
      await assert.rejects(client.waitForResult(id), isDead);
    }
  });

  test("a result that the token may not read is an error", async (t) => {
    const queue = uniqueName();
    startWorker(t, { queues: [queue], handlers });
    const { id } = await client.enqueue(queue, { payload: 5 });
    const { token } = await createToken(["read"], [queue]);
    await assert.rejects(new RaftQueue({ token }).waitForResult(id), { code: "forbidden" });
  });

  test("a wait ends with its timeout or its signal, also if the node does not respond", async (t) => {
    const { id } = await client.enqueue(uniqueName(), {});
    await assert.rejects(client.waitForResult(id, { timeoutMs: 50 }), WaitTimeoutError);
    const frozen = await startProxy(t, () => new Promise(() => {}));
    const controller = new AbortController();
    const waiting = frozen.client.waitForResult(id, { signal: controller.signal });
    await until(() => frozen.requests.length > 0);
    controller.abort(new Error("enough"));
    await assert.rejects(waiting, /enough/);
    await assert.rejects(frozen.client.waitForResult(id, { timeoutMs: 0 }), WaitTimeoutError);
  });
});

describe("schedules", { concurrency: true }, () => {
  test("a schedule is created, paused, run, resumed and deleted", async () => {
    const [name, queue] = [uniqueName(), uniqueName()];
    const job = { type: "report", payload: new Uint8Array([1, 2]), contentType: "application/octet-stream" };
    const created = await client.putSchedule(name, { cron: "0 5 1 1 *", timeZone: "Europe/Berlin", queue, job });
    assert.match(created.nextRuns[0], /-01-01T04:00:00/);
    assert.deepEqual((await client.getSchedule(name)).job, job);
    assert.equal((await client.pauseSchedule(name)).paused, true);
    assert.equal((await client.getJob((await client.runSchedule(name)).id)).type, "report");
    assert.equal((await client.resumeSchedule(name)).paused, false);
    await client.deleteSchedule(name);
    await client.deleteSchedule(name);
    assert.equal(await client.getSchedule(name), undefined);
    await assert.rejects(client.pauseSchedule(name), { code: "schedule_not_found" });
  });

  test("dayMatch decides how the day of the month and the day of the week combine", async () => {
    const schedule = { cron: "0 0 1-7 * 1", queue: uniqueName(), job: {} };
    const isFirstMonday = (time) => new Date(time).getUTCDay() === 1 && new Date(time).getUTCDate() <= 7;
    for (const dayMatch of ["either", "both"]) {
      const { nextRuns } = await client.putSchedule(uniqueName(), { ...schedule, dayMatch });
      assert.equal(nextRuns.every(isFirstMonday), dayMatch === "both");
    }
  });

  test("listSchedules reads all pages", async () => {
    const queue = uniqueName();
    const names = Array.from({ length: 101 }, (_, i) => `${queue}-${100 + i}`);
    await Promise.all(names.map((name) => client.putSchedule(name, { everyMs: 1e9, queue, job: {} })));
    const listed = [];
    for await (const schedule of client.listSchedules()) if (schedule.queue === queue) listed.push(schedule.name);
    assert.deepEqual(listed, names);
  });
});
