// State writes, and the states of other versions.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PermanentError, RetryAfterError } from "raftqueue";
import { api, client, gate, jobWhere, runJob, startProxy, until } from "../support.mjs";

test("plain extensions share no request with state writes that hang", async (t) => {
  const thawed = gate();
  const proxy = await startProxy(t, ({ body }) => (body?.includes('"resumeState"') ? thawed.opened : undefined));
  const sent = () => proxy.requests.filter(({ path }) => path.endsWith("/extend")).map(({ body }) => JSON.parse(body).extends);
  // A job that ends with progress sends a plain extension, here in the same turn as the other job's write.
  const started = gate();
  const plain = (job) => (started.open(), job.setProgress(1));
  const { queue, result } = await runJob(t, ({ step }) => step("a", () => started.opened), { proxy, handlers: { plain } });
  const { id } = await client.enqueue(queue, { type: "plain" });
  try {
    await until(() => sent().flat().length >= 2);
    for (const items of sent()) assert.equal(new Set(items.map((item) => "resumeState" in item)).size, 1);
    await client.waitForResult(id);
  } finally {
    thawed.open();
  }
  await result();
});

test("the request of a step does not grow with earlier steps", async (t) => {
  const proxy = await startProxy(t);
  const rows = Array.from({ length: 60 }, (_, row) => row);
  const run = async ({ id, step, cursor }) => {
    const position = cursor("row", 0);
    for (const row of rows.slice(position.value)) {
      await step(`a/~${row}`, () => "x".repeat(100));
      await position.advance(row + 1);
    }
    await step("last", () => 1);
    return (await client.getJob(id)).resumeState;
  };
  assert.deepEqual(await (await runJob(t, run, { proxy })).result(), {
    steps: { ...Object.fromEntries(rows.map((row) => [`a/~${row}`, "x".repeat(100)])), last: 1 },
    cursors: { row: 60 },
    contains: { "cursor:row": rows.map((row) => `step:a/~${row}`) },
  });
  const sizes = proxy.requests.filter(({ path }) => path.endsWith("/extend")).map(({ body }) => body.length);
  assert.ok(Math.max(...sizes) < 700, `${sizes}`);
});

test("the requests of a turn do not grow with earlier turns", async (t) => {
  const proxy = await startProxy(t);
  const run = async ({ attempt, step, sleep, cursor, receive, waitForJobs, resumeState }) => {
    for (let turn = 0; turn < 12; turn++) {
      await step(`step-${turn}`, () => "x".repeat(1000));
      await sleep(`sleep-${turn}`, 1);
    }
    await waitForJobs("children", [{ type: "child" }]);
    await receive("answer", "answer", { timeoutMs: 1 });
    await cursor("row", 0).advance(attempt);
    if (attempt === 1) throw new RetryAfterError("again", 0);
    return [Object.keys(resumeState.steps).length, Object.keys(resumeState.sleeps).length, resumeState.cursors];
  };
  assert.deepEqual(await (await runJob(t, run, { proxy, handlers: { child: () => {} } })).result(), [12, 12, { row: 1 }]);
  const sizes = proxy.requests.map(({ body }) => body?.length ?? 0);
  assert.ok(Math.max(...sizes) < 2500, `${sizes}`);
});

test("a rejected patch of a release is followed by the whole state", async (t) => {
  const isPatch = ({ path, body }) => path.endsWith("/release") && body.includes('"resumePatch"');
  const rejection = { status: 200, text: JSON.stringify({ results: [{ status: "invalid", code: "wrong_state" }] }) };
  const proxy = await startProxy(t, (request) => (isPatch(request) ? rejection : undefined));
  const run = async ({ attempt, sleep, resumeState }) => {
    for (const name of ["a", "b"]) await sleep(name, 1);
    return [attempt, Object.keys(resumeState.sleeps)];
  };
  assert.deepEqual(await (await runJob(t, run, { proxy })).result(), [1, ["a", "b"]]);
  assert.ok(proxy.requests.some(isPatch));
});

test("a patch removes entries and empty sections", async (t) => {
  const proxy = await startProxy(t);
  const run = async ({ id, step }) => {
    const states = [];
    for (const name of ["first", "a", "b"]) {
      await step(name, () => 1, { attempts: 5 });
      states.push((await client.getJob(id)).resumeState.attempts ?? null);
    }
    return states;
  };
  const { result } = await runJob(t, run, { proxy, resumeState: { attempts: { a: 1, b: 1 } } });
  assert.deepEqual(await result(), [{ a: 1, b: 1 }, { b: 1 }, null]);
  assert.equal(proxy.requests.filter(({ path, body }) => path.endsWith("/extend") && body.includes('"resumeState"')).length, 0);
});

test("an unknown state is left for a newer worker", async (t) => {
  for (const resumeState of [
    { steps: { a: 1 }, future: { a: 1 } },
    7,
    { steps: [] },
    { waits: { a: { first: 0 } } },
    { waits: { a: { first: 0, count: 0, failed: { 0: 1 } } } },
  ]) {
    let calls = 0;
    const { id, worker } = await runJob(t, ({ step }) => (calls++, step("a", () => 1)), { resumeState });
    const job = await jobWhere(id, ({ state }) => state === "scheduled" || state === "dead");
    assert.deepEqual([job.state, job.attempt, job.resumeState, calls], ["scheduled", 0, resumeState, 0]);
    assert.match(worker.messages[0], /newer worker/);
  }
});

test("clearing the state repeats the steps", async (t) => {
  const run = async ({ step }) => (await step("a", () => "ran")) ?? Promise.reject(new PermanentError("stale"));
  const { id, result } = await runJob(t, run, { resumeState: { steps: { a: null } } });
  await assert.rejects(result(), /stale/);
  assert.equal((await client.clearResumeState(id)).resumeState, undefined);
  await api("POST", `jobs/${id}/retry`, {});
  assert.equal(await result(), "ran");
});

test("a failure is logged with the configured limit", async (t) => {
  const { result, worker } = await runJob(t, async ({ attempt, cursor }) => {
    await cursor("row", 0).advance(attempt);
    if (attempt <= 3) throw new RetryAfterError("again", 0);
  });
  await result();
  assert.match(worker.messages[2], /in attempt 3 \(failure 1 of 25\)/);
});

test("the log of a dead job does not suggest remaining attempts", async (t) => {
  const { result, worker } = await runJob(t, ({ step }) => step("a", () => Promise.reject(new Error("down")), { attempts: 1 }));
  await assert.rejects(result(), /down/);
  assert.match(worker.messages.join("\n"), /failed permanently in attempt 1: /);
});
