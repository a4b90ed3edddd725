// Steps and cursors: what they store, and how they end a run.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { JobInterruptedError, PermanentError, RetryAfterError } from "raftqueue";
import { aborted, api, client, gate, jobWhere, problem, runJob, startProxy, until } from "../support.mjs";

const again = () => new RetryAfterError("again", 0);
const stateOf = async (id) => (await client.getJob(id)).resumeState;
const hasState = ({ body }) => body?.includes('"resumeState"');
const isStateExtension = (request) => request.path.endsWith("/extend") && hasState(request);
const graceful = { gracePeriodMs: 60_000 };

describe("a step", { concurrency: true }, () => {
  test("is stored before it returns, and a retry gets the same value without running it", async (t) => {
    const values = { date: new Date(0), nothing: undefined, zero: 0, ["__proto__"]: { a: 1 }, constructor: "", toJSON: 1 };
    const expected = { ...values, date: "1970-01-01T00:00:00.000Z", nothing: null };
    const [ran, seen] = [[], []];
    const { result } = await runJob(t, async ({ id, attempt, step }) => {
      const run = async ([name, value]) => [name, await step(name, () => (ran.push(name), value))];
      const results = Object.fromEntries(await Promise.all(Object.entries(values).map(run)));
      seen.push(structuredClone(results), (await stateOf(id)).steps);
      results["__proto__"].a++;
      await step(`attempt ${attempt}`, () => {});
      if (attempt === 1) throw again();
    });
    await result();
    assert.deepEqual(seen, [expected, expected, expected, { ...expected, "attempt 1": null }]);
    assert.deepEqual(ran, Object.keys(values));
  });

  test("resets the job's failures if it is new, as does a cursor that has moved", async (t) => {
    const failures = [];
    const { result } = await runJob(t, async (job) => {
      failures.push(job.failures);
      await job.step(`step ${Math.min(job.attempt, 2)}`, () => {});
      await job.cursor("row", 0).advance(job.attempt < 3 ? 0 : 1);
      if (job.attempt < 5) throw again();
    });
    await result();
    assert.deepEqual(failures, [0, 1, 1, 1, 2]);
  });

  test("is not undone by a delayed copy of an earlier request, and outlasts unknown outcomes", async (t) => {
    const unknown = { status: 200, text: JSON.stringify({ results: [{ status: "unknown" }] }) };
    let delayed;
    const proxy = await startProxy(t, (request) =>
      isStateExtension(request) && !delayed ? ((delayed = request), unknown) : undefined,
    );
    const run = async ({ id, step }) => {
      await step("a", () => 1);
      const first = await stateOf(id);
      await step("b", () => 2);
      const { results } = await api("POST", "leases/extend", JSON.parse(delayed.body));
      return [first, results[0].status, await stateOf(id)];
    };
    const { result } = await runJob(t, run, { proxy });
    assert.deepEqual(await result(), [{ steps: { a: 1 } }, "ok", { steps: { a: 1, b: 2 } }]);
  });

  test("stops the handler if the lease is lost", async (t) => {
    const ended = gate();
    await runJob(t, ({ id, step }) => step("a", () => client.cancelJob(id, { force: true })).then(ended.open, ended.open));
    assert.equal((await ended.opened).code, "lease_lost");
  });

  test("does not start after a cancellation, which keeps the finished steps", async (t) => {
    const { id } = await runJob(t, async ({ id, step }) => {
      await step("a", async () => void (await client.cancelJob(id)));
      await step("b", () => 2);
    });
    const job = await jobWhere(id, ({ finishedAt }) => finishedAt);
    assert.deepEqual([job.state, job.resumeState], ["cancelled", { steps: { a: null } }]);
  });

  test("is finished and stored if a concurrent one fails", async (t) => {
    const { id, result } = await runJob(t, async ({ id, step }) => {
      const slow = async () => (await client.getJob(id), await client.getJob(id)).state;
      await Promise.all([
        step("slow", slow).then(() => step("next", () => 1)),
        step("bad", () => Promise.reject(new PermanentError("no"))),
      ]);
    });
    await assert.rejects(result(), /PermanentError: no/);
    assert.deepEqual(await stateOf(id), { steps: { slow: "leased" }, order: { slow: 2 } });
  });

  test("does not keep concurrent code from adding a follow-up", async (t) => {
    const { result } = await runJob(t, async ({ queue, step, followUp }) => {
      const held = gate();
      const running = step("a", () => held.opened);
      followUp(queue, { delayMs: 1e9 });
      held.open("done");
      return running;
    });
    assert.equal(await result(), "done");
  });

  test("can fill the state to its last byte", async (t) => {
    const room = 2 ** 20 - Buffer.byteLength(JSON.stringify({ steps: { é: 1, big: "" }, cursors: { c: "ü" } }));
    const fill = (bytes) => async (job) => {
      const cursor = job.cursor("c", "");
      await cursor.advance("a longer value");
      await cursor.advance("ü");
      await job.step("é", () => 1);
      return (await job.step("big", () => "x".repeat(bytes))).length;
    };
    assert.equal(await (await runJob(t, fill(room))).result(), room);
    await assert.rejects((await runJob(t, fill(room + 1))).result(), /step "big", .* 1048577 bytes/);
  });

  for (const [what, misuse, message] of [
    ["its name is used twice", ({ step }) => step("a", () => 1).then(() => step("a", () => 2)), /step "a" twice/],
    ["it has no name", ({ step }) => step(() => 1), /must be a string/],
    ["its result is a BigInt", ({ step }) => step("a", () => 1n), /step "a" cannot be stored as JSON/],
    ["its result has a Map", ({ step }) => step("a", () => ({ b: new Map([[1, 2]]) })), /step "a" cannot be stored as JSON/],
    ["its result is a function", ({ step }) => step("a", () => () => {}), /step "a" cannot be stored as JSON/],
    [
      "the cluster rejects its result",
      ({ step }) => step("a", () => JSON.parse("[".repeat(200) + "]".repeat(200))),
      /rejected the job's resume state/,
    ],
    ["a cursor is too large", (job) => job.cursor("c", "").advance("x".repeat(2 ** 20)), /cursor "c", .* the limit/],
    [
      "it adds a follow-up",
      (job) => job.step("a", () => client.getJob(job.id).then(() => job.followUp("q", {}))),
      /followUp .* "a"/,
    ],
    ["it reschedules", (job) => job.step("a", () => job.reschedule({ delayMs: 1 })), /reschedule was called inside step "a"/],
  ]) {
    test(`fails the job permanently if ${what}, even if the handler catches the error`, async (t) => {
      const { result } = await runJob(t, (job) => misuse(job).catch(() => "caught"));
      await assert.rejects(result(), ({ job }) => (assert.match(job.error, message), job.attempt === 1));
    });
  }

  test("fails the attempt with the reason if the rejection is not about the content", async (t) => {
    const proxy = await startProxy(t, (request) => (hasState(request) ? problem(409, "wrong_state") : undefined));
    const job = { maxAttempts: 2, retry: { baseMs: 1 } };
    const { result } = await runJob(t, ({ step }) => step("a", () => 1), { proxy, job });
    await assert.rejects(result(), ({ job }) => /resume state: wrong_state/.test(job.error) && job.attempt === 2);
  });
});

describe("a cursor", { concurrency: true }, () => {
  test("needs no request per value, and its last value is sent with a failure", async (t) => {
    const proxy = await startProxy(t);
    const run = async ({ attempt, cursor }) => {
      const row = cursor("row", 0);
      if (attempt > 1) return row.value;
      while (row.value < 1_000) await row.advance(row.value + 1);
      throw again();
    };
    assert.equal(await (await runJob(t, run, { proxy })).result(), 1_000);
    assert.ok(proxy.requests.filter(hasState).length < 100);
  });

  test("is stored, and sees a shutdown, in a loop that does no I/O", async (t) => {
    const run = async ({ cursor }) => {
      // The bound ends the test if the loop starves the event loop.
      for (const row = cursor("row", 0), end = Date.now() + 60_000; Date.now() < end;) await row.advance((last = row.value + 1));
    };
    let last;
    const { id, worker } = await runJob(t, run, { worker: graceful });
    await until(() => stateOf(id));
    await worker.stop();
    const job = await client.getJob(id);
    assert.deepEqual([job.state, job.attempt, job.resumeState, worker.messages], ["ready", 0, { cursors: { row: last } }, []]);
  });

  test("that the cluster rejects does not cost the job its error", async (t) => {
    const proxy = await startProxy(t, (request) => (hasState(request) ? problem(400, "invalid_request") : undefined));
    const run = ({ cursor }) => Promise.all([cursor("row", 0).advance(1), Promise.reject(new PermanentError("original"))]);
    const { result, worker } = await runJob(t, run, { proxy });
    await assert.rejects(result(), /PermanentError: original/);
    assert.match(worker.messages.at(-1), /resume state .* was discarded: invalid_request/);
  });
});

describe("a shutdown", { concurrency: true }, () => {
  /** Stops the worker while the handler waits for `stopping()`, and returns the state with which the job was released. */
  async function interrupt(t, run, options = graceful) {
    const [reached, stopped] = [gate(), gate()];
    const stopping = () => (reached.open(), stopped.opened);
    const { id, worker } = await runJob(t, (job) => run(job, stopping), { worker: options });
    await reached.opened;
    const done = worker.stop();
    stopped.open();
    await done;
    const job = await client.getJob(id);
    assert.deepEqual([job.state, job.attempt, worker.messages], ["ready", 0, []]);
    return job.resumeState;
  }

  test("lets a step finish, and ends the run at the next one even if the handler catches the error", async (t) => {
    let caught;
    const state = await interrupt(t, async ({ step }, stopping) => {
      await step("a", stopping);
      caught = await step("b", () => 2).catch((error) => error);
    });
    assert.deepEqual([state, caught instanceof JobInterruptedError, caught.code], [{ steps: { a: null } }, true, "shutdown"]);
  });

  test("stores a concurrent step, but not one that caught the error before it was done", async (t) => {
    const state = await interrupt(t, async ({ id, step, cursor }, stopping) => {
      const whole = step("whole", () => stopping().then(async () => (await client.getJob(id)).state));
      const partial = step("partial", () =>
        stopping().then(() =>
          cursor("row", 0)
            .advance(5)
            .catch(() => "partial"),
        ),
      );
      await Promise.all([whole, partial]);
    });
    assert.deepEqual(state, { steps: { whole: "leased" }, cursors: { row: 5 }, order: { whole: 1 } });
  });

  test("causes no unhandled rejection of a step that the handler has yet to await", async (t) => {
    await interrupt(t, async ({ step }, stopping) => {
      await stopping();
      for (const started of [step("a", () => 1), step("b", () => 2)]) await started;
    });
  });

  test("does not store a step that returns after the grace period", async (t) => {
    const run = ({ step, signal }, stopping) => step("copy", () => stopping().then(() => aborted(signal).catch(() => "partial")));
    assert.equal(await interrupt(t, run, { gracePeriodMs: 0 }), undefined);
  });

  test("keeps a cursor when the grace period ends", async (t) => {
    const run = ({ cursor, signal }, stopping) =>
      cursor("row", 0)
        .advance(5)
        .then(stopping)
        .then(() => aborted(signal));
    assert.deepEqual(await interrupt(t, run, { gracePeriodMs: 0 }), { cursors: { row: 5 } });
  });
});
