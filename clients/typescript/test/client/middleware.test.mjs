import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, test } from "node:test";
import { batchHandler, PermanentError, RaftQueue } from "raftqueue";
import { aborted, client, gate, jobsIn, runJob, startWorker, uniqueName, until } from "../support.mjs";

const clientWith = (options) => new RaftQueue({ requestTimeoutMs: 60_000, retryForMs: 60_000, ...options });

/** Adds headers to each job, after a turn of the event loop. */
const stamping = (headersFor) => ({
  async enqueue(queue, jobs, next, context) {
    await new Promise(setImmediate);
    return next(jobs.map((job) => ({ ...job, headers: { ...job.headers, ...headersFor(context, queue) } })));
  },
});

/** Records the errors that it sees, and hides them. */
const swallowing = (seen) => ({
  handle: (job, { isFailure }, next) => next().catch((error) => void seen.push([error.name, isFailure(error)])),
});

describe("middleware", { concurrency: true }, () => {
  test("of a worker runs once around the enqueue of an external job, inside that of the client", async (t) => {
    const [queue, events, seen] = [uniqueName(), uniqueName(), []];
    const named = (name) => stamping(() => (seen.push(name), { [name]: "yes" }));
    const { id } = await client.enqueue(queue, {});
    const handlers = { run: (job) => job.createExternal("event", { queue: events }) };
    startWorker(t, { queues: [queue], handlers, middleware: [named("worker")] }, clientWith({ middleware: [named("client")] }));
    const { headers } = await client.getJob(await client.waitForResult(id));
    assert.deepEqual(headers, { client: "yes", worker: "yes" });
    assert.deepEqual(seen, ["client", "worker"]);
  });

  test("runs around each enqueue in its caller's context", async () => {
    const storage = new AsyncLocalStorage();
    const producer = clientWith({ middleware: [stamping(({ method }) => ({ method, user: storage.getStore() }))] });
    const queue = uniqueName();
    await Promise.all([
      ...["a", "b"].map((user) => storage.run(user, () => producer.enqueue(queue, { payload: user }))),
      storage.run("c", () => producer.enqueueMany(queue, [{ payload: "c" }])),
    ]);
    const seen = (await jobsIn(queue)).map(({ payload, headers }) => `${payload} ${headers.user} ${headers.method}`);
    assert.deepEqual(seen.sort(), ["a a enqueue", "b b enqueue", "c c enqueueMany"]);
  });

  test("of the client encloses that of the worker, and can replace the result", async (t) => {
    const wrapping = (name) => ({ handle: async (job, context, next) => `${name}(${await next()})` });
    const proxy = { client: clientWith({ middleware: [wrapping("a"), wrapping("b")] }) };
    const { result } = await runJob(t, () => "handler", { proxy, worker: { middleware: [wrapping("c")] } });
    assert.equal(await result(), "a(b(c(handler)))");
  });

  test("receives the error object, and can replace it even after a step", async (t) => {
    const thrown = new RangeError("no");
    const replacement = new PermanentError("replaced");
    const handle = (job, { isFailure }, next) =>
      next().catch((error) => Promise.reject(error === thrown && isFailure(error) ? replacement : new PermanentError("other")));
    const logged = [];
    const worker = { middleware: [{ handle }], logger: { error: (message, details) => logged.push(details) } };
    const { id, queue, result } = await runJob(t, ({ step }) => step("a", () => Promise.reject(thrown)), { worker });
    await assert.rejects(result(), /replaced/);
    assert.deepEqual(logged, [{ error: replacement, job: { id, queue, type: "run", attempt: 1, maxAttempts: 25 } }]);
  });

  test("changes follow-up and child jobs, and cannot turn a wait into a success", async (t) => {
    const seen = [];
    const other = uniqueName();
    const run = async (job) => {
      const [child] = await job.waitForJobs("child", [{ type: "child" }]);
      const payload = { n: 1 };
      job.followUp(other, { payload });
      payload.n = 2;
      return child.result;
    };
    const middleware = [stamping(({ method, parent }, queue) => ({ via: `${method} ${parent.id} ${queue}` })), swallowing(seen)];
    const { id, queue, result } = await runJob(t, run, { handlers: { child: (job) => job.headers.via }, worker: { middleware } });
    assert.equal(await result(), `waitForJobs ${id} ${queue}`);
    assert.deepEqual(seen, [["JobInterruptedError", false]]);
    const [{ payload, headers }] = await until(() => jobsIn(other).then((jobs) => jobs.length > 0 && jobs));
    assert.deepEqual([payload, headers.via], [{ n: 1 }, `followUp ${id} ${other}`]);
  });

  test("cannot turn a shutdown into a success", async (t) => {
    const seen = [];
    const started = gate();
    const run = (job) => (started.open(), aborted(job.signal));
    const { id, worker } = await runJob(t, run, { worker: { middleware: [swallowing(seen)] } });
    await started.opened;
    await worker.stop();
    assert.deepEqual([seen, (await client.getJob(id)).state], [[["JobAbortedError", false]], "ready"]);
  });

  test("can delay a job of a batch until the worker is stopping", async (t) => {
    const [started, stopping] = [gate(), gate()];
    const middleware = [{ handle: (job, context, next) => (started.open(), stopping.opened.then(next)) }];
    const run = batchHandler(() => ["done"], { maxWaitMs: Infinity });
    const { worker, result } = await runJob(t, run, { worker: { middleware, gracePeriodMs: 60_000 } });
    await started.opened;
    await Promise.all([worker.stop(), stopping.open()]);
    assert.equal(await result(), "done");
  });

  test("fails the run by refusing a follow-up job", async (t) => {
    const middleware = [{ enqueue: () => Promise.reject(new PermanentError("refused")) }];
    const run = (job) => (job.followUp("q", {}), new Promise(setImmediate));
    await assert.rejects((await runJob(t, run, { worker: { middleware } })).result(), /refused/);
  });

  test("is rejected if it breaks the contract", async (t) => {
    assert.throws(() => clientWith({ middleware: [() => {}] }), /must be an object/);
    const enqueueWith = (enqueue) => clientWith({ middleware: [{ enqueue }] }).enqueue(uniqueName(), {});
    await assert.rejects(
      enqueueWith((queue, jobs, next) => next([])),
      /as many jobs/,
    );
    await assert.rejects(
      enqueueWith(() => {}),
      /must return/,
    );
    const worker = { middleware: [{ handle: (job, context, next) => next().then(next) }] };
    await assert.rejects((await runJob(t, () => {}, { job: { maxAttempts: 1 }, worker })).result(), /next twice/);
  });
});

describe("a result that is not JSON", { concurrency: true }, () => {
  const cycle = {};
  cycle.self = cycle;
  for (const [name, value] of Object.entries({
    BigInt: 1n,
    surrogate: "\ud800",
    circular: cycle,
    Map: new Map([[1, 2]]),
    Set: [{ a: new Set([1]) }],
  })) {
    test(`fails the job permanently: ${name}`, async (t) => {
      const { result } = await runJob(t, () => value, { job: { maxAttempts: 2, retry: { baseMs: 1 } } });
      await assert.rejects(result(), ({ job }) => job.error.includes(name) && job.attempt === 1);
    });
  }

  test("is not confused with an empty object, or a Map that has toJSON", async (t) => {
    const { result } = await runJob(t, () => [{}, "{}", Object.assign(new Map(), { toJSON: () => 1 })]);
    assert.deepEqual(await result(), [{}, "{}", 1]);
  });

  test("is a failure that middleware sees", async (t) => {
    const seen = [];
    await (await runJob(t, () => 1n, { worker: { middleware: [swallowing(seen)] } })).result();
    assert.deepEqual(seen, [["PermanentError", true]]);
  });
});

describe("a rejected ack", { concurrency: true }, () => {
  const job = { maxAttempts: 2, retry: { baseMs: 1 } };
  const results = {
    "exceeds 1 MiB": "x".repeat(1 << 20),
    "exceeds the size of a request": "x".repeat(8 << 20),
    "is nested too deeply": JSON.parse("[".repeat(200) + "]".repeat(200)),
  };
  for (const [what, value] of Object.entries(results)) {
    test(`fails the job permanently if the result ${what}`, async (t) => {
      for (const run of [() => value, ({ followUp }) => (followUp(uniqueName(), {}), value)]) {
        const { result } = await runJob(t, run, { job });
        await assert.rejects(result(), ({ job }) => (assert.equal(job.attempt, 1, job.error), /rejected/.test(job.error)));
      }
    });
  }

  test("fails the job permanently if a follow-up job is invalid", async (t) => {
    for (const next of [{ priority: 99 }, { result: 1 }, { payload: "x".repeat(1 << 20) }]) {
      const { result } = await runJob(t, ({ followUp }) => (followUp(uniqueName(), next), "fine"), { job });
      await assert.rejects(result(), ({ job }) => job.attempt === 1);
    }
  });
});

describe("the async context", { concurrency: true }, () => {
  test("of a caller reaches only the requests that it does not share", async () => {
    const storage = new AsyncLocalStorage();
    const seen = [];
    const producer = clientWith({ fetch: (url, init) => (seen.push(storage.getStore()), fetch(url, init)) });
    const queue = uniqueName();
    const enqueueAs = (user) => storage.run(user, () => producer.enqueue(queue, {}));
    await Promise.all(["a", "b", "c"].map(enqueueAs));
    await enqueueAs("d");
    await enqueueAs("e");
    assert.deepEqual(seen, [undefined, "d", "e"]);
  });

  test("of a handler comes neither from the caller of work nor from another job", async (t) => {
    const storage = new AsyncLocalStorage();
    const queue = uniqueName();
    const jobs = await client.enqueueMany(
      queue,
      ["one", "one", "one", "many", "many"].map((type) => ({ type })),
    );
    const one = (job) => {
      const inherited = storage.getStore();
      storage.enterWith(job.id);
      return inherited;
    };
    const many = batchHandler((batch) => batch.map(() => storage.getStore()), { maxSize: 2 });
    const handle = (job, context, next) => (job.type === "many" ? storage.run(job.id, next) : next());
    storage.run("startup", () => startWorker(t, { queues: [queue], handlers: { one, many }, middleware: [{ handle }] }));
    for (const { id } of jobs) assert.equal((await client.waitForResult(id)) ?? "none", "none");
  });
});
