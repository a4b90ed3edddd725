// The patterns that could lose work on resuming, and their correct forms.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, test } from "node:test";
import { testJob } from "raftqueue/testing";
import { assertRejected, client, jobsIn, jobWhere, runJob, startProxy, uniqueName } from "../support.mjs";

const nothing = () => {};
const forever = () => new Promise(nothing);
const child = (payload) => ({ type: "child", payload });
const handlers = { child: ({ payload }) => payload };
const wait = async (job, name) => job.waitForJobs(name, [child(name)]);

async function loop(job, name, count, body = nothing) {
  for (const cursor = job.cursor(name, 0); cursor.value < count; await cursor.advance(cursor.value + 1)) await body(cursor.value);
}

describe("a job is rejected for", { concurrency: true }, () => {
  const advanceBoth = async (a, b) => (a.value, b.value, await a.advance(1), b.advance(1));
  const openLate = async (job, a) => {
    const b = job.cursor("b", a.value);
    await a.advance(1);
    await b.advance(1);
  };
  const external = (job, name, options) => job.createExternal(name, { uniqueKey: "key", ...options });
  for (const [what, run, message] of [
    ["an advance during a step", (job) => loop(job, "c", 1, () => void job.step("a", nothing)), /while step "a"/],
    ["an advance in another scope", (job, c = job.cursor("c", 0)) => job.step("a", () => c.advance(1)), /where it was opened/],
    ["interleaved cursors", (job) => advanceBoth(job.cursor("a", 0), job.cursor("b", 0)), /compound value/],
    ["a cursor that outlives its iteration", (job) => openLate(job, job.cursor("a", 0)), /compound value/],
    ["a race of waits", (job) => Promise.race([wait(job, "a"), wait(job, "b")]), /wait "b" concurrently with wait "a"/],
    [
      "concurrent list functions",
      (job) => Promise.all([..."ab"].map((name) => job.waitForJobs(name, () => [child(1)]))),
      /concurrently/,
    ],
    ["a step during a wait", (job) => Promise.all([wait(job, "a"), job.step("b", nothing)]), /concurrently/],
    ["a wait during a step", (job) => Promise.all([job.step("b", nothing), wait(job, "a")]), /concurrently/],
    ["a wait inside a step", (job) => job.step("a", () => wait(job, "b")), /inside step "a"/],
    ["a step inside a list function", (job) => job.waitForJobs("a", () => job.step("b", () => [])), /builds the list/],
    ["a follow-up inside a list function", (job) => job.waitForJobs("a", () => job.followUp("q", {})), /inside wait "a"/],
    ["1,001 children", (job) => job.waitForJobs("a", Array(1_001).fill({})), /1001 jobs/],
    ["a child that is not JSON", (job) => job.waitForJobs("a", [child(1n)]), /BigInt/],
    ["a success during a step", (job) => void job.step("a", forever), /while step "a"/],
    ["a success during a wait", (job) => void job.waitForJobs("a", [child(1)]), /while wait "a"/],
    ["two events with one key", (job) => external(job, "a").then(() => external(job, "b")), /own key/],
    ["a shared event without a key", (job) => job.createExternal("a", { shared: true }), /needs a uniqueKey/],
    ["replacing an event", (job) => external(job, "a", { unique: { key: "k", onConflict: "replace" } }), /replace/],
    ["an invalid event", (job) => external(job, "a", { timeoutMs: -1 }), /rejected the external job/],
  ]) {
    test(what, (t) => assertRejected(t, run, message, { handlers }));
  }

  test("a follow-up in a cursor loop, in its first iteration", async (t) => {
    const run = (job) => loop(job, "user", 100, () => job.followUp(uniqueName(), {}));
    assert.equal((await assertRejected(t, run, /follow-up .* cursor "user"/)).resumeState, undefined);
  });

  for (const [what, later] of [
    ["other children", [child("Bob")]],
    ["no children", []],
  ]) {
    test(`${what} on resuming`, (t) =>
      assertRejected(t, (job) => job.waitForJobs("a", job.resumeState ? later : [child("Ada")]), /differ/, { handlers }));
  }

  test("a stored wait that the handler no longer reaches", (t) =>
    assertRejected(t, (job) => job.resumeState ?? wait(job, "page"), /without reaching wait "page"/, { handlers }));

  test("another event on resuming", (t) => {
    const run = async (job) => job.waitForEvent("a", (await client.enqueue(job.queue, { external: true, expireAfterMs: 1 })).id);
    return assertRejected(t, run, /earlier run waited for/, { handlers });
  });

  test("more than 10,000 dependencies", async (t) => {
    const proxy = await startProxy(t, async ({ path }, forward) => {
      if (path !== "/v1/leases") return;
      const response = JSON.parse((await forward()).text);
      for (const job of response.jobs) job.dependencies = Array(10_000).fill({});
      return { status: 200, text: JSON.stringify(response) };
    });
    await assertRejected(t, (job) => wait(job, "a"), /10001 dependencies/, { proxy, handlers });
  });

  test("the event of a cancelled job, unless it is shared", async (t) => {
    const options = { queue: uniqueName(), uniqueKey: "order" };
    const first = await runJob(t, async (job) => job.waitForEvent("a", await job.createExternal("a", options)));
    const [{ id }] = (await jobWhere(first.id, ({ state }) => state === "blocked")).dependencies;
    await client.cancelJob(first.id);
    await assertRejected(t, (job) => job.createExternal("a", options), new RegExp(`job cancel ${id}`));
    const share = async (more) =>
      (await runJob(t, (job) => job.createExternal("a", { ...options, ...more, shared: true }))).result();
    assert.equal(await share(), id);
    assert.equal((await client.getJob(await share({ uniqueKey: "other" }))).parent, undefined);
  });
});

describe("a name stays used", () => {
  test("if a cursor skips it", async () => {
    const run = (job, count) => loop(job, "c", count, () => job.step("send", nothing));
    const first = testJob();
    await run(first, 1);
    await assert.rejects(run(testJob({ resumeState: first.savedState }), 2), /step "send" .* twice/);
  });

  test("if an outer step skips it", async () => {
    const outer = (job, name) => job.step(name, () => loop(job, name, 1, () => job.step("inner", nothing)));
    const first = testJob();
    await outer(first, "a");
    const second = testJob({ resumeState: first.savedState });
    await outer(second, "a");
    await assert.rejects(outer(second, "b"), /step "inner" twice/);
  });
});

describe("a handler can", { concurrency: true }, () => {
  test("page through changing rows with a function, in nested loops, between follow-ups", async (t) => {
    const rows = [1, 2, 3];
    let builds = 0;
    const page = async () => (builds++, rows.splice(0, 1).map(child));
    const run = async (job) => {
      job.followUp(job.queue, child("before"));
      await loop(job, "outer", 2, (i) => loop(job, `inner ${i}`, 2, (j) => job.waitForJobs(`page ${i} ${j}`, page)));
      await job.waitForJobs("empty", page);
      await wait(job, "last");
      job.followUp(job.queue, child("after"));
    };
    const { queue, result } = await runJob(t, run, { handlers, job: { maxAttempts: 1 } });
    await result();
    assert.deepEqual(
      [builds, (await jobsIn(queue)).map(({ payload }) => payload)],
      [5, [null, 1, 2, 3, "last", "before", "after"]],
    );
  });

  test("catch everything in a loop without skipping the wait that it caught", async (t) => {
    const results = [];
    const body = (job, i) =>
      wait(job, `w${i}`).then(
        ([{ result }]) => results.push(result),
        () => job.step("s", assert.fail).catch(nothing),
      );
    await (await runJob(t, (job) => loop(job, "c", 2, (i) => body(job, i)), { handlers })).result();
    assert.deepEqual(results, ["w0", "w1"]);
  });

  test("rely on the digest that all clients compute", async (t) => {
    const jobs = [{ type: "t", payload: { é: 1, 10: [{ b: 1, a: null }], 9: 2 } }, { payload: Uint8Array.of(255) }];
    const { id, queue } = await runJob(t, (job) =>
      job.waitForJobs(
        "a",
        jobs.map((each) => ({ ...each, delayMs: 1e9 })),
      ),
    );
    const json = `[["${queue}","t",{"10":[{"a":null,"b":1}],"9":2,"é":1}],["${queue}",null,"/w=="]]`;
    const { resumeState } = await jobWhere(id, ({ state }) => state === "blocked");
    assert.equal(resumeState.waits.a.digest, createHash("sha256").update(json).digest("hex").slice(0, 16));
  });

  test("reuse the key of an event that timed out", async (t) => {
    const ask = async (job, name) =>
      (await job.waitForEvent(name, await job.createExternal(name, { uniqueKey: "key", timeoutMs: 1 }))).reason;
    const { result } = await runJob(t, async (job) => [await ask(job, "a"), await ask(job, "b")]);
    assert.deepEqual(await result(), ["expired", "expired"]);
  });
});

test("a run that reaches a wait with fewer follow-ups is rejected", async (t) => {
  const rows = [1];
  const run = async ({ queue, followUp, waitForJobs }) => {
    for (const payload of rows.splice(0)) followUp(queue, { type: "child", payload });
    await waitForJobs("w", [{ type: "child" }]);
  };
  const { result } = await runJob(t, run, { handlers: { child: () => {} } });
  await assert.rejects(result(), /0 follow-ups before wait "w", but 1/);
});

test("a cursor cannot return to its initial value", async () => {
  for (const initial of [null, ""]) await assert.rejects(testJob().cursor("c", initial).advance(initial), /initial value/);
  const cursor = testJob().cursor("c", 0);
  for (const value of [0, 1]) await cursor.advance(value);
  await assert.rejects(cursor.advance(0), /initial value/);
});

test("a duplicate name is attributed to an early read of the cursor", async () => {
  const job = testJob({ resumeState: { steps: { count: 3 }, cursors: { c: 1 }, contains: { "cursor:c": ["step:count"] } } });
  job.log(job.cursor("c", 0).value);
  await assert.rejects(job.step("count", assert.fail), { message: /^The step "count" follows the first read of cursor "c"/ });
});

test("a step cannot return a class instance that would become an empty object", async () => {
  const store = (value) => testJob().step("r", () => value);
  for (const value of [new Response("a"), [Promise.resolve()]]) await assert.rejects(store(value), /step "r" cannot be stored/);
  class Row {
    id = 1;
  }
  assert.deepEqual(await store([{}, Object.create(null), new Row()]), [{}, {}, { id: 1 }]);
});

test("a handler that returns the response of its request succeeds", async (t) => {
  const { result } = await runJob(t, () => new Response("a"));
  assert.deepEqual(await result(), {});
});
