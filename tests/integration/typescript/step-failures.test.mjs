// A handler that catches the failure of a step takes the same branch in later runs.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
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
    const { message, code, body } = await replayOf(Object.assign(large, { body: "x".repeat(1e5), self: large }));
    assert.deepEqual([message.length, code, body], [500, 402, undefined]);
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
    ["runs another step", (job) => job.step("invoice", assert.fail)],
    ["adds other follow-ups", (job) => (job.followUp("q", {}), job.step("wallet", nothing))],
  ]) {
    test(`whose class is lost rejects a handler that then ${what}`, async (t) => {
      const run = (job) => job.step("card", nothing).catch((error) => otherwise(job, error));
      const job = await afterFallback(new CardError());
      const { result } = await runJob(t, run, { resumeState: job.resumeState });
      await assert.rejects(result(), /step "card" .* inside the step/);
      await assert.rejects(job.run(run), PermanentError);
    });
  }

  test("of a concurrent step allows any next call, but must be caught again if its class is lost", async () => {
    const job = testJob();
    await Promise.allSettled([job.step("card", failWith(new CardError())), job.step("other", nothing)]);
    await job.step("wallet", nothing);
    assert.equal(await resumed(job).run(({ step }) => step("card", nothing).catch(({ code }) => code)), 402);
    await assert.rejects(
      resumed(job).run(({ step }) => step("card", nothing)),
      /inside the step/,
    );
  });
});
