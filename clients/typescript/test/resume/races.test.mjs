// Concurrent steps end in the same order in every run.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { PermanentError } from "raftqueue";
import { testJob } from "raftqueue/testing";
import { assertRejected, gate } from "../support.mjs";
import { failing, nothing, runToEnd } from "./effects.mjs";

/** The step "slow" runs `body` once "fast" has won, and its branch then continues with `next`. */
function race(step, body = () => "slow", next) {
  const won = gate();
  return Promise.race([step("slow", () => won.opened.then(body)).then(next), step("fast", () => "fast")]).finally(won.open);
}

describe("a race", { concurrency: true }, () => {
  test("keeps its winner after a wait, which lets the loser and its inner steps finish", async (t) => {
    const { effects } = await runToEnd(t, async ({ step, waitForJobs }) => {
      const winner = await race(step, () => step("inner 1").then(() => step("inner 2")));
      await waitForJobs("w", [{ type: "child" }]);
      await step(`pay ${winner}`);
    });
    assert.deepEqual(effects, ["fast", "inner 1", "inner 2", "slow", "pay fast"]);
  });

  test("keeps a winner that has several steps and a final error", async (t) => {
    const winners = [];
    await runToEnd(t, async ({ step, sleep }) => {
      const won = gate();
      const branch = async () => {
        await Promise.all([step("a1"), step("a2")]);
        for (let i = 0; i < 100; i++) await null;
        return step("a3", failing(new PermanentError())).catch((error) => error.step);
      };
      winners.push(await Promise.race([step("b", () => won.opened), branch()]).finally(won.open));
      await sleep("s", 1);
    });
    assert.deepEqual(winners, ["a3", "a3"]);
  });

  test("fails the attempt instead of waiting for an event if the loser fails", async (t) => {
    const codes = [];
    await runToEnd(t, async ({ step, createExternal, waitForEvent }) => {
      if (codes.length > 0) return;
      const id = await createExternal("e", { timeoutMs: 1_000 });
      await race(step, failing(new Error("down")));
      await waitForEvent("w", id).catch(({ code }) => codes.push(code));
    });
    assert.deepEqual(codes, ["retrying"]);
  });

  test("finishes the loser but not its branch when the handler or an enclosing step returns", async (t) => {
    const run = ({ step }) => race(step, nothing, () => step("next"));
    const [plain, nested] = [await runToEnd(t, run), await runToEnd(t, (job) => job.step("outer", () => run(job)))];
    for (const { result, effects } of [plain, nested]) {
      assert.deepEqual([result, effects.filter((name) => name !== "outer")], ["fast", ["fast", "slow"]]);
    }
  });

  test("is rejected if the loser's branch continues during a sleep", (t) =>
    assertRejected(
      t,
      ({ step, sleep }) => race(step, nothing, () => step("next", nothing)).then(() => sleep("s", 1)),
      /step "next" concurrently with sleep "s"/,
    ));

  for (const [what, call, message] of [
    ["a step", (job) => job.step("a", nothing), /set its timeoutMs/],
    ["an event", (job) => job.waitForEvent("a", job.id), /timeoutMs option of createExternal/],
  ]) {
    test(`of ${what} and a sleep is rejected in either order`, async (t) => {
      await assertRejected(t, (job) => Promise.race([call(job), job.sleep("s", 1)]), message);
      await assertRejected(t, (job) => Promise.race([job.sleep("s", 1), call(job)]), message);
    });
  }
});

test("a final error that the handler awaits later is no unhandled rejection", async (t) => {
  const { result } = await runToEnd(t, async ({ step }) => {
    const early = step("a", failing(new PermanentError("no")));
    await step("b").then(() => step("c"));
    return early.catch(({ message }) => message);
  });
  assert.equal(result, "no");
});

test("replayed steps precede a new body and do not wait for an uncalled step, also with fake timers", async (t) => {
  t.mock.timers.enable({ apis: ["setImmediate"] });
  const { step } = testJob({ resumeState: { steps: { a: "a", b: "b", gone: null }, order: { gone: 1, b: 2, a: 3 } } });
  const seen = [];
  const replay = async (name) => seen.push(await step(name, assert.fail));
  await Promise.all([step("new", () => seen.push("new")), replay("a"), replay("b")]);
  assert.deepEqual(seen, ["b", "a", "new"]);
});
