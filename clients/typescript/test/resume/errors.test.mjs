// A handler sees the error of a step only when it is final, and then in every run.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { batchHandler, PermanentError, RetryAfterError, StepError } from "raftqueue";
import { testJob } from "raftqueue/testing";
import { aborted, assertRejected, client, jobWhere, runJob, startWorker, uniqueName } from "../support.mjs";
import { failing, finished, nothing, runToEnd } from "./effects.mjs";

class CardError extends Error {}
class CardDeclined extends CardError {}

const down = (times) => failing(new RangeError("down"), times);
const refused = (times) => failing(new PermanentError("refused"), times);
const caught = (error) => error;

const saga =
  (ship, refund) =>
  async ({ step }) => {
    await step("charge");
    try {
      await step("ship", ship);
    } catch (error) {
      await step("refund", refund);
      throw error;
    }
  };

async function retryForever(step, body) {
  while ((await step("a", body).catch(caught)) instanceof Error);
}

describe("an error that is not final", { concurrency: true }, () => {
  test("is retried without compensation", async (t) => {
    const { state, effects } = await runToEnd(t, saga(down(1)));
    assert.deepEqual([state, effects], ["succeeded", ["charge", "ship"]]);
  });

  test("does not run the step of a finally block early", async (t) => {
    const upload = down(1);
    const { effects } = await runToEnd(t, ({ step }) => step("upload", upload).finally(() => step("delete")));
    assert.deepEqual(effects, ["upload", "delete"]);
  });

  test("fails the attempt with its own text and delay, and lets its siblings finish", async (t) => {
    const busy = failing(new RetryAfterError("busy".repeat(5_000), 86_400_000));
    const { id } = await runJob(t, ({ step }) =>
      Promise.all([step("a", busy, { attempts: 3 }), step("b", () => 1)]).catch(nothing),
    );
    const { error, resumeState, runAt, createdAt } = await jobWhere(id, ({ state }) => state === "scheduled");
    assert.match(error, /^RetryAfterError: busy.*\nThe step "a" failed and will be retried.*finalErrors/);
    assert.deepEqual(resumeState, { steps: { b: 1 }, attempts: { a: 1 }, order: { b: 1 } });
    assert.ok(Date.parse(runAt) - Date.parse(createdAt) >= 86_400_000);
  });

  test("reaches middleware, which can replace it but cannot make the job succeed", async (t) => {
    const seen = [];
    const handle = (job, _, next) =>
      next().catch((error) => {
        seen.push(error.name);
        if (job.attempt === 2) throw new PermanentError("replaced");
      });
    const { error } = await runToEnd(t, saga(down()), { worker: { middleware: [{ handle }] } });
    assert.deepEqual(seen, ["RangeError", "RangeError"]);
    assert.match(error, /^PermanentError: replaced/);
  });

  test("ends an endless retry loop, also inside a step", async (t) => {
    const [first, second] = [down(1), down(1)];
    const plain = await runToEnd(t, ({ step }) => retryForever(step, first));
    const nested = await runToEnd(t, ({ step }) => step("outer", () => retryForever(step, second), { attempts: 1 }));
    assert.deepEqual([plain.attempt, plain.effects, nested.attempt, nested.effects], [2, ["a"], 2, ["a", "outer"]]);
  });

  test("of a list function fails the attempt although it is caught", async (t) => {
    const run = ({ waitForJobs, attempt }) => waitForJobs("w", attempt === 1 ? down() : () => []).catch(() => "fallback");
    assert.deepEqual((await runToEnd(t, run)).result, []);
  });
});

describe("a final error", { concurrency: true }, () => {
  const details = { code: 402 };
  for (const [what, error, options, expectedCalls, type] of [
    ["it is permanent", new PermanentError("no", { details }), {}, 1, "PermanentError"],
    ["its base class is final", new CardDeclined("no"), { finalErrors: [CardError] }, 1, "CardDeclined"],
    ["its name is final", new DOMException("no", "AbortError"), { finalErrors: ["AbortError"] }, 1, "AbortError"],
    ["the step has no attempts left", new CardDeclined("no"), { attempts: 2 }, 2, "CardDeclined"],
    ["the job has no attempts left", "no", {}, 3, "String"],
  ]) {
    test(`is the same StepError in every run if ${what}`, async (t) => {
      const [seen, record, body] = [[], down(1), t.mock.fn(failing(error))];
      const { state } = await runToEnd(t, async ({ step }) => {
        const received = await step("card", body, options).catch(caught);
        if (received instanceof StepError) seen.push({ ...received, message: received.message, cause: received.cause });
        await step("record", record);
      });
      const expected = { name: "StepError", step: "card", type, message: "no", details: error.details, cause: undefined };
      assert.deepEqual([state, body.mock.callCount(), seen], ["succeeded", expectedCalls, [expected, expected]]);
    });
  }

  test("is stored before the handler gets it, and is marked before the next step starts", async (t) => {
    const { result } = await runToEnd(t, async ({ id, step }) => {
      const read = async () => (await client.getJob(id)).resumeState.failures.a;
      return [await step("a", failing(new PermanentError("x".repeat(5_000)))).catch(read), await step("b", read)];
    });
    const stored = { type: "PermanentError", message: "x".repeat(1_000) };
    assert.deepEqual(result, [stored, { ...stored, continued: true }]);
  });

  test("ends all concurrent steps of the last attempt", async (t) => {
    const { result, attempt } = await runToEnd(t, ({ step }) =>
      Promise.all([..."ab"].map((name) => step(name, down()).catch(({ type }) => type))),
    );
    assert.deepEqual([result, attempt], [["RangeError", "RangeError"], 3]);
  });

  for (const [what, run, message] of [
    ["in the handler", saga(down(3), down(1)), /^StepError: .*"ship".*RangeError: down\n.*a new job/],
    [
      "inside a step",
      (
        (inner) => (job) =>
          job.step("order", () => inner(job))
      )(saga(refused(1))),
      /"order".*: refused/,
    ],
  ]) {
    test(`that was compensated ${what} outlasts an operator's retry`, async (t) => {
      const { error, effects, retry } = await runToEnd(t, run);
      assert.match(error, message);
      assert.deepEqual([(await retry()).state, effects], ["dead", ["charge", "refund"]]);
    });
  }

  for (const [what, wrap] of [
    ["itself", (step) => step],
    ["a cause", (step) => step.catch((cause) => Promise.reject(new Error("wrapped", { cause })))],
    ["an aggregate", (step) => Promise.any([step])],
  ]) {
    test(`makes the job dead as ${what}, and a retry runs the step again`, async (t) => {
      const body = refused(1);
      const { state, attempt, error, retry } = await runToEnd(t, ({ step }) => wrap(step("a", body)));
      assert.match(error, /A retry of the job runs the step again.*Caused by: PermanentError: refused\n +at /s);
      assert.deepEqual([state, attempt, (await retry()).state], ["dead", 1, "succeeded"]);
    });
  }

  test("is named if the handler throws another error", async (t) => {
    const { error, attempt } = await runToEnd(t, ({ step }) => step("a", refused(1)).catch(down()));
    assert.match(error, /^RangeError: down\n.*same StepError from step "a"/);
    assert.equal(attempt, 3);
  });

  test("is dropped once a cursor or a step skips it", async () => {
    const job = testJob();
    const both = (name) => Promise.allSettled([job.step(name, refused()), job.step(`${name}'`, nothing)]);
    const cursor = job.cursor("c", 0);
    await both(`a${cursor.value}`);
    await cursor.advance(1);
    await job.step("outer", () => both("b").then(nothing));
    assert.deepEqual(Object.keys(job.savedState), ["steps", "cursors", "contains"]);
  });
});

test("a step that times out fails, whatever its body then returns or throws", async (t) => {
  for (const late of [nothing, refused()]) {
    const body = ({ signal }) => aborted(signal).catch(late);
    const job = await runToEnd(t, ({ step }) => step("a", body, { timeoutMs: 1, attempts: 2 }).catch(({ type }) => type));
    assert.deepEqual([job.result, job.attempt], ["TimeoutError", 2]);
  }
});

describe("only one job of a batch is affected by its step's", { concurrency: true }, () => {
  const once = (step, body) => step("a", body);
  for (const [what, call, body, expected] of [
    ["final error", once, refused(), "dead 1"],
    ["other error", once, down(1), "succeeded 2"],
    ["endless retry loop", retryForever, down(1), "succeeded 2"],
  ]) {
    test(what, async (t) => {
      const queue = uniqueName();
      const ids = await client.enqueueMany(queue, [{ payload: "bad", retry: { baseMs: 0 } }, {}]);
      const handle = async (jobs) => {
        for (const { step, payload } of jobs) await call(step, payload ? body : nothing);
      };
      startWorker(t, { queues: [queue], handlers: { run: batchHandler(handle, { maxSize: 2 }) } });
      const jobs = await Promise.all(ids.map(({ id }) => finished(id)));
      assert.deepEqual(
        jobs.map(({ state, attempt }) => `${state} ${attempt}`),
        [expected, "succeeded 1"],
      );
    });
  }
});

describe("a job is rejected for", { concurrency: true }, () => {
  for (const options of [{ attempts: 0 }, { attempts: NaN }, { timeoutMs: "5s" }, { retry: {} }, { finalErrors: [1] }, 3]) {
    test(`the options ${JSON.stringify(options)}`, (t) =>
      assertRejected(t, ({ step }) => step("a", nothing, options), /The option.* of step "a"/));
  }

  test("calling a failed step again", (t) => assertRejected(t, ({ step }) => retryForever(step, refused()), /attempts option/));

  test("details that are not JSON", (t) =>
    assertRejected(t, ({ step }) => step("a", failing(new PermanentError("no", { details: 1n }))), /details of step "a"/));
});
