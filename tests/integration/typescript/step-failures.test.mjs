// A handler that catches the failure of a step takes the same branch in later runs.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { inspect } from "node:util";
import { PermanentError, RetryAfterError } from "raftqueue";
import { testJob } from "raftqueue/testing";
import { client, runJob } from "./support.mjs";

class CardError extends Error {
  code = 402;
}

const nothing = () => {};
const failWith = (error) => () => Promise.reject(error);
const resumed = (job) => testJob({ resumeState: job.savedState });

async function afterFallback(error) {
  const job = testJob();
  await job.step("card", failWith(error)).catch((caught) => (assert.equal(caught, error), job.step("wallet", nothing)));
  return resumed(job);
}

const replayOf = async (error) => (await afterFallback(error)).step("card", nothing).then(assert.fail, (caught) => caught);

describe("a caught failure", { concurrency: true }, () => {
  test("is stored before the next step runs, and keeps its branch after a wait", async (t) => {
    let charges = 0;
    const run = async ({ id, step, waitForJobs }) => {
      const card = () => (charges++ === 0 ? Promise.reject(new RangeError("declined")) : "card");
      const paid = await step("card", card).catch(() => step("wallet", async () => (await client.getJob(id)).resumeState));
      await waitForJobs("ship", [{ type: "ship" }]);
      return paid;
    };
    const { result } = await runJob(t, run, { handlers: { ship: nothing } });
    assert.deepEqual([await result(), charges], [{ failures: { card: [{ type: "RangeError", message: "declined" }] } }, 1]);
  });

  test("is rebuilt with its class and fields", async () => {
    const system = Object.assign(new TypeError("a"), { code: "ENOENT", errno: -2, details: { a: [1] } });
    for (const error of [system, new RetryAfterError("b", 5), "text", { status: 402 }, undefined]) {
      assert.deepEqual(await replayOf(error), error);
    }
    const timeout = await replayOf(new DOMException("c", "TimeoutError"));
    assert.deepEqual([timeout instanceof DOMException, timeout.name, timeout.message], [true, "TimeoutError", "c"]);
    assert.ok((await replayOf(new (class Fatal extends PermanentError {})())) instanceof PermanentError);
    const large = new CardError("x".repeat(1e5));
    const { message, code } = await replayOf(Object.assign(large, { body: "x".repeat(1e5), self: large }));
    assert.deepEqual([message.length, code], [500, 402]);
  });

  test("lets a loop retry the step, which reuses its inner results", async () => {
    let [tries, innerRuns] = [0, 0];
    const run = async ({ step }) => {
      const body = async () => {
        await step("inner", () => innerRuns++);
        return step("flaky", () => (++tries < 3 ? Promise.reject(new CardError(`try ${tries}`)) : "done"));
      };
      const seen = [];
      for (let i = 0; i < 3; i++) seen.push(await step("outer", body).catch(({ message }) => message));
      return seen;
    };
    const job = testJob();
    const expected = ["try 1", "try 2", "done"];
    assert.deepEqual([await run(job), await resumed(job).run(run), tries, innerRuns], [expected, expected, 3, 1]);
  });

  for (const [what, wrap, expected] of [
    ["forgotten if it fails the attempt", (error) => error, "card"],
    ["forgotten if it is a cause", (cause) => new AggregateError([new Error("wrapped", { cause })]), "card"],
    ["kept if another error fails the attempt", () => new Error("other"), "caught"],
  ]) {
    test(`is ${what}`, async (t) => {
      const run = ({ step, attempt }) =>
        step("card", attempt === 1 ? failWith(new CardError()) : () => "card").catch(async (error) => {
          await step("report", nothing);
          if (attempt === 1) throw wrap(error);
          return "caught";
        });
      assert.equal(await (await runJob(t, run, { job: { retry: { baseMs: 1 } } })).result(), expected);
    });
  }

  test("is dropped once a cursor or a step skips it", async () => {
    const job = testJob();
    const fallBack = (name) => job.step(name, failWith(new Error())).catch(() => job.step(`${name}'`, nothing));
    const cursor = job.cursor("c", 0);
    await fallBack(`a${cursor.value}`);
    await cursor.advance(1);
    await job.step("outer", () => fallBack("b"));
    const contains = { "cursor:c": ["step:a0", "step:a0'"], "step:outer": ["step:b", "step:b'"] };
    assert.deepEqual([job.savedState.failures, job.savedState.contains], [undefined, contains]);
    await assert.rejects(job.step("a0", nothing), /twice/);
  });

  for (const [what, otherwise] of [
    ["rethrows it", (_, error) => Promise.reject(error)],
    ["returns", nothing],
    ["runs another step", (job) => job.step("invoice", nothing)],
  ]) {
    test(`whose class is lost rejects a handler that then ${what}`, async (t) => {
      const run = (job) => job.step("card", nothing).catch((error) => otherwise(job, error));
      const job = await afterFallback(new CardError());
      const { result } = await runJob(t, run, { resumeState: job.resumeState });
      await assert.rejects(result(), /step "card" .* inside the step/);
      await assert.rejects(job.run(run), PermanentError);
    });
  }

  test("whose class is lost must reach every stored step before a new wait", async (t) => {
    const run = async ({ step, waitForJobs }) => {
      const error = await step("card", failWith(new CardError())).catch((caught) => caught);
      await step("undo", nothing);
      if (error instanceof CardError) await step("mail", nothing);
      await waitForJobs("first", [{ type: "ship" }]);
      await waitForJobs("second", assert.fail);
    };
    const { result } = await runJob(t, run, { handlers: { ship: nothing }, job: { maxAttempts: 1 } });
    await assert.rejects(result(), /"card" was replayed without its class, .* step "mail"/);
  });

  test("of a concurrent step may fail the attempt, and is then retried", async () => {
    const job = testJob();
    await Promise.allSettled([job.step("card", failWith(new CardError())), job.step("other", nothing)]);
    await job.step("further", nothing);
    const [second, run] = [resumed(job), ({ step }) => step("card", () => "paid")];
    await assert.rejects(second.run(run), { code: 402 });
    assert.equal(await resumed(second).run(run), "paid");
  });

  test("does not require the steps that handled a retried failure", async () => {
    const run =
      (sync) =>
      async ({ step }) => {
        await step("before", failWith(new CardError())).catch(nothing);
        await step("sync", sync).catch((error) => step("alert", nothing).then(failWith(error)));
        await step("after", failWith(new CardError())).catch(nothing);
        return step("last", () => "done");
      };
    let job = testJob();
    await assert.rejects(job.run(run(failWith(new Error("down")))), /down/);
    for (let i = 0; i < 2; i++) assert.equal(await (job = resumed(job)).run(run(nothing)), "done");
  });

  test("keeps two causes, and rejects a read of what it has lost", async () => {
    const cause = new Error("a", { cause: new CardError("b", { cause: new Error("c") }) });
    const original = Object.assign(new TypeError("fetch failed", { cause }), { response: new Map() });
    const read = async (use) =>
      (await afterFallback(original)).run(({ step }) =>
        step("card", nothing)
          .catch(use)
          .finally(() => step("wallet", nothing)),
      );
    assert.equal(await read((error) => (inspect(error), JSON.stringify(error), error.cause.cause.code)), 402);
    await assert.rejects(
      read((error) => error.response?.status),
      /step "card" .* field "response"/,
    );
    await assert.rejects(
      read((error) => error.cause.cause.cause.code),
      PermanentError,
    );
  });

  test("is named in the error of a later attempt", async (t) => {
    const run = ({ step }) => step("card", nothing).catch(failWith(new Error("sync failed")));
    const { resumeState } = await afterFallback(new Error("down"));
    const { result } = await runJob(t, run, { resumeState, job: { maxAttempts: 1 } });
    await assert.rejects(result(), /sync failed .*step "card" did not run again/);
  });

  test("of a list function still fails the attempt", async (t) => {
    const run = ({ waitForJobs, attempt }) =>
      waitForJobs("w", attempt === 1 ? failWith(new Error("down")) : () => []).catch(() => "fallback");
    assert.deepEqual(await (await runJob(t, run, { job: { retry: { baseMs: 1 } } })).result(), []);
  });
});
