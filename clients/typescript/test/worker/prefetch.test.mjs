// The worker measures durations with performance.now(). These tests replace it with a clock that only their handlers advance, so
// that the load of the machine does not affect the worker's decisions. They therefore run one at a time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { aborted, client, gate, jobsIn, jobWhere, leaseRequests, problem, startProxy, startWorker } from "../support.mjs";
import { uniqueName, until } from "../support.mjs";

let now = 0;
performance.now = () => now;

const BUSY = "The worker prefetched the job, but its handlers were busy.";
const quick = (count, ms = 0) => Array(count).fill({ type: "quick", payload: ms });

/** Starts a worker with one slot. A job of the type `quick` takes as many milliseconds as its payload says. */
async function start(t, specs, { intercept, handlers, weight, ...options } = {}) {
  const [queue, proxy, started] = [uniqueName(), await startProxy(t, intercept), []];
  const ids = (await client.enqueueMany(queue, specs)).map(({ id }) => id);
  const defaults = { queues: [weight ? { name: queue, weight } : queue], concurrency: 1, leaseMs: 3_600_000 };
  handlers = { quick: ({ id, payload }) => void (started.push(id), (now += payload)), ...handlers };
  const worker = startWorker(t, { ...defaults, handlers, ...options }, proxy.client);
  const succeeded = () => until(async () => (await jobsIn(queue)).every(({ state }) => state === "succeeded"));
  return { ...worker, queue, proxy, ids, started, succeeded, asked: () => leaseRequests(proxy).map(({ prefetch }) => prefetch) };
}

/** Returns an interceptor that makes leases look short. The real ones stay long, so that none expires on a busy machine. */
const reportLease = (remainingMs) => async (_, forward) => {
  const { status, text } = await forward();
  return { status, text: text.replace(/"remainingMs":\d+/g, `"remainingMs":${remainingMs}`) };
};

async function assertReleased(ids, reason) {
  for (const id of ids) {
    const { state, attempt, attempts } = await jobWhere(id, ({ attempts }) => attempts?.[0]?.outcome === "released");
    assert.deepEqual([state, attempt, attempts[0].reason], ["ready", 0, reason]);
  }
}

test("quick jobs run in order and share requests, and the limit grows from 8 to maxPrefetch", async (t) => {
  const run = await start(t, quick(300));
  await run.succeeded();
  assert.deepEqual(run.started, run.ids);
  assert.deepEqual(run.asked().slice(0, 4), [undefined, 8, 200, 200]);
  assert.deepEqual(
    leaseRequests(run.proxy).flatMap(({ finish }) => finish?.acks.length ?? []),
    [1, 9, 201, 89],
  );
  assert.deepEqual(run.messages, []);
});

test("no more handlers run than the concurrency allows", async (t) => {
  let [running, most] = [0, 0];
  async function counted() {
    most = Math.max(most, ++running);
    await new Promise(setImmediate);
    running--;
  }
  const run = await start(t, Array(60).fill({ type: "counted" }), { concurrency: 3, handlers: { counted } });
  await run.succeeded();
  assert.deepEqual([most, run.asked()[1]], [3, 8]);
});

for (const [what, specs, options, expected] of [
  ["maxPrefetch is 0", quick(3), { maxPrefetch: 0 }, undefined],
  ["maxPrefetch is 2", quick(3), { maxPrefetch: 2 }, 2],
  ["handlers take 51 ms", quick(3, 51), {}, undefined],
  ["handlers take 10 ms", quick(3, 10), {}, 5],
  ["the queues are weighted", quick(3), { weight: 1 }, undefined],
  ["997 slots are free", quick(3), { concurrency: 997 }, 3],
]) {
  test(`the worker asks for ${expected ?? "no"} extra jobs if ${what}`, async (t) => {
    const run = await start(t, specs, options);
    await run.succeeded();
    assert.deepEqual(run.asked().slice(0, 2), [undefined, expected]);
  });
}

test("the limit follows the real rate of handlers that do not run in parallel", async (t) => {
  // The ten handlers take at most 30 ms each, which alone would allow 16 or more jobs. The eighth waiting job starts after 51 ms.
  const run = await start(t, quick(50, 3), { concurrency: 10 });
  await run.succeeded();
  assert.equal(run.asked()[1], 8);
  assert.ok(Math.max(...run.asked().slice(2)) <= 8, `${run.asked()}`);
});

test("waiting jobs are released when a handler turns out to be slow, and earlier outcomes do not wait for it", async (t) => {
  const run = await start(t, [...quick(2), { type: "slow" }, ...quick(3)], { handlers: { slow: (job) => aborted(job.signal) } });
  await assertReleased(run.ids.slice(3), BUSY);
  await client.waitForResult(run.ids[1]);
  const { releases } = JSON.parse(run.proxy.requests.find(({ path }) => path.endsWith("/release")).body);
  assert.deepEqual(releases.map(Object.keys), Array(3).fill(["token", "reason"]));
  assert.deepEqual([run.started, run.messages], [run.ids.slice(0, 2), []]);
});

for (const [what, blockedMs, leaseMs] of [
  ["blocked the timer", 100, 3_600_000],
  ["used half of their short lease", 99, 190],
]) {
  test(`waiting jobs are released if a handler has ${what}, and the limit shrinks`, async (t) => {
    const run = await start(t, [...quick(1), ...quick(1, blockedMs), ...quick(2)], { intercept: reportLease(leaseMs) });
    await run.succeeded();
    const { attempt, attempts } = await client.getJob(run.ids[3]);
    assert.deepEqual([attempt, attempts[0].reason, run.asked()[2]], [1, BUSY, 1]);
  });
}

test("prefetched jobs are released if the event loop was blocked while their response was on its way", async (t) => {
  const intercept = () => void (now += run.proxy.requests.length === 2 ? 1_000 : 0);
  const run = await start(t, quick(3), { intercept });
  await run.succeeded();
  const { attempt, attempts } = await client.getJob(run.ids[2]);
  assert.deepEqual([attempt, attempts[0].reason], [1, BUSY]);
});

test("the time that a job has waited counts toward its lease", async (t) => {
  // The extension is due after half of the remaining 320 ms. For a full lease, it would be due after 200 ms.
  const isExtension = ({ path }) => path.endsWith("/extend");
  const handlers = { slow: () => ((now += 170), until(() => run.proxy.requests.some(isExtension))) };
  const run = await start(t, [...quick(1), ...quick(1, 80), { type: "slow" }], { intercept: reportLease(400), handlers });
  await run.succeeded();
});

test("a stopping worker releases its waiting jobs while a handler is still running", async (t) => {
  const held = gate();
  const handlers = { slow: () => (void run.stop(), held.opened) };
  const run = await start(t, [...quick(1), { type: "slow" }, ...quick(3)], { handlers, gracePeriodMs: Infinity });
  await assertReleased(run.ids.slice(2), "The worker shut down.");
  held.open("done");
  await run.done;
  assert.deepEqual([(await client.getJob(run.ids[1])).result, run.started.length, run.messages], ["done", 1, []]);
});

test("prefetched jobs that were on their way when the worker stopped are released", async (t) => {
  const granted = gate();
  async function intercept(request, forward) {
    if (run.proxy.requests.length !== 2) return undefined;
    granted.open(await forward());
    return aborted(request.closed);
  }
  const run = await start(t, quick(5), { intercept, gracePeriodMs: Infinity });
  await granted.opened;
  await run.stop();
  await assertReleased(run.ids.slice(1), "The worker shut down.");
});

test("prefetched jobs run once although the response that grants them is lost", async (t) => {
  const intercept = async (_, forward) => (run.proxy.requests.length === 2 ? (await forward(), "drop") : undefined);
  const run = await start(t, quick(6), { intercept });
  await run.succeeded();
  assert.deepEqual([run.started, run.messages], [run.ids, []]);
});

test("a waiting job of an unknown type is released with a delay", async (t) => {
  const run = await start(t, [...quick(2), { type: "other" }, ...quick(1)]);
  await client.waitForResult(run.ids[3]);
  const { attempts } = await jobWhere(run.ids[2], ({ state }) => state === "scheduled");
  assert.match(attempts[0].reason, /no handler/);
});

test("the event loop runs while the worker starts waiting jobs", async (t) => {
  let startedInTurn;
  const handlers = { mark: () => void setImmediate(() => (startedInTurn = run.started.length)) };
  const run = await start(t, [...quick(1), { type: "mark" }, ...quick(8, 1)], { handlers });
  await run.succeeded();
  assert.equal(startedInTurn, 3);
});

test("the worker stops leasing when maxPrefetch outcomes are unconfirmed", async (t) => {
  let isBroken = true;
  const acks = [];
  function intercept({ path, body }) {
    if (!isBroken) return undefined;
    if (path.endsWith("/ack")) acks.push(...JSON.parse(body).acks.map(({ token }) => token));
    return body.includes('"acks"')
      ? path === "/v1/leases"
        ? problem(400, "invalid_request")
        : problem(503, "no_leader")
      : undefined;
  }
  const run = await start(t, quick(20), { intercept, maxPrefetch: 2 });
  await until(() => acks.filter((token) => token === acks[0]).length === 4);
  assert.ok(run.started.length <= 4, `${run.started.length} jobs started`);
  isBroken = false;
  await run.succeeded();
});

test("the worker does not prefetch for a minute after a node has rejected the option", async (t) => {
  const rejection = problem(400, "invalid_request", { errors: [{ pointer: "/prefetch", detail: "Too many jobs." }] });
  const run = await start(t, quick(5), { intercept: ({ body }) => (body.includes('"prefetch"') ? rejection : undefined) });
  await run.succeeded();
  assert.deepEqual([run.asked().filter(Boolean), run.started, run.messages], [[8], run.ids, []]);
  now += 60_000;
  await client.enqueueMany(run.queue, quick(2));
  await run.succeeded();
  assert.deepEqual(run.asked().filter(Boolean), [8, 8]);
});

test("a gateway's 429 after a lost response does not lose the grant", async (t) => {
  let count = 0;
  async function intercept({ path }, forward) {
    if (path !== "/v1/leases") return undefined;
    if (++count === 2) return (await forward(), "drop");
    return count === 3 ? { status: 429, text: "Slow down" } : undefined;
  }
  const run = await start(t, quick(6), { intercept });
  await until(() => leaseRequests(run.proxy).length > 3);
  assert.equal(new Set(run.proxy.requests.flatMap(({ key }) => key ?? []).slice(1, 4)).size, 1);
  await run.succeeded();
});

test("outcomes are split until they fit the body limit of a proxy", async (t) => {
  const intercept = ({ body }) => (body.length > 1_000 ? { status: 413, text: "Too large" } : undefined);
  const run = await start(t, Array(8).fill({ type: "large" }), {
    intercept,
    concurrency: 8,
    handlers: { large: () => "x".repeat(600) },
  });
  await run.succeeded();
  const sizes = run.proxy.requests.filter(({ path }) => path.endsWith("/ack")).map(({ body }) => JSON.parse(body).acks.length);
  assert.deepEqual(sizes, [8, 4, 2, 1, 1, 2, 1, 1, 4, 2, 1, 1, 2, 1, 1]);
});

test("the worker does not pull ahead for a second after it has postponed a job of an unknown type", async (t) => {
  const run = await start(t, [{ type: "other" }], { pullAheadMs: 60_000 });
  await until(() => leaseRequests(run.proxy).length > 1);
  now += 1_000;
  await client.enqueueMany(run.queue, quick(1));
  await until(() => leaseRequests(run.proxy).length > 2);
  assert.deepEqual(
    leaseRequests(run.proxy)
      .map(({ pullAheadMs }) => pullAheadMs)
      .slice(0, 3),
    [undefined, undefined, 60_000], // The first request checks the cluster version, and never pulls ahead.
  );
});
