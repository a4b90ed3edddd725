// No step that was called is lost, or fails or hangs silently.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { PermanentError } from "raftqueue";
import { client, gate, until } from "../support.mjs";
import { failing, nothing, runToEnd } from "./effects.mjs";

async function linesOf(id, level) {
  return (await client.getJobLogs(id)).logs.filter((line) => line.level === level).map(({ message }) => message);
}

/** Runs `body` in a step that is never awaited, after a quicker step has returned. */
async function forget(step, body) {
  const overtaken = gate();
  void step("mail", () => overtaken.opened.then(() => delay(50)).then(body));
  await step("quick").finally(overtaken.open);
}

describe("a step", { concurrency: true }, () => {
  test("that is not awaited is retried before the job succeeds or sleeps", async (t) => {
    for (const durationMs of [0, 1]) {
      const body = failing(new Error("down"), 1);
      const { state, attempt, effects } = await runToEnd(t, (job) =>
        forget(job.step, body).then(() => job.sleep("s", durationMs)),
      );
      assert.deepEqual([state, attempt, effects], ["succeeded", 2, ["quick", "mail"]]);
    }
  });

  test("keeps an item that its loop finishes after a concurrent step has failed", async (t) => {
    const [started, failed, items, failOnce] = [gate(), gate(), [], failing(new Error("down"), 1)];
    const { state } = await runToEnd(t, ({ step, cursor }) => {
      const loop = async () => {
        for (const row = cursor("row", 0); row.value < 2; await row.advance(row.value + 1)) {
          started.open();
          await failed.opened;
          items.push(row.value);
        }
      };
      return Promise.all([step("loop", loop), step("flaky", () => started.opened.then(failOnce)).finally(failed.open)]);
    });
    assert.deepEqual({ state, items }, { state: "succeeded", items: [0, 1] });
  });

  test("waits for an inner step that it has not awaited", async (t) => {
    const { state, result } = await runToEnd(t, async ({ step }) => {
      let hasEnded = false;
      await step("outer", () => void step("inner", () => delay(50).then(() => (hasEnded = true))));
      return hasEnded;
    });
    assert.deepEqual([state, result], ["succeeded", true]);
  });

  test("that is not awaited has its final error logged by the worker", async (t) => {
    for (const error of [new Error("down"), new PermanentError("down")]) {
      const messages = [];
      const logger = { warn: (message) => messages.push(message), error: assert.fail };
      const { state } = await runToEnd(t, ({ step }) => forget(step, failing(error)), { worker: { logger } });
      assert.equal(state, "succeeded");
      assert.match(messages.join("\n"), /"mail" failed permanently.*down/);
    }
  });

  for (const isInStep of [false, true]) {
    test(`that followed a late race ${isInStep ? "inside a step is replayed" : "is named if it is not replayed"}`, async (t) => {
      const { id, effects } = await runToEnd(t, async ({ step, sleep, resumeState }) => {
        const race = async () => {
          const decided = gate();
          const quotes = [step("slow", () => decided.opened.then(() => "slow")), step("fast")];
          // Other work, which outlasts a replay but not a body.
          if (resumeState) await Promise.all(quotes);
          return Promise.race(quotes).finally(decided.open);
        };
        await step(`order ${await (isInStep ? step("race", race) : race())}`);
        await sleep("s", 1);
      });
      const warnings = await linesOf(id, "warning");
      if (isInStep) assert.deepEqual([warnings, effects.filter((name) => name.startsWith("order"))], [[], ["order fast"]]);
      else assert.match(warnings.join(), /without replaying these stored steps: "order fast"\./);
    });
  }

  test("that was not replayed is named unless a cursor contains it, even if the handler calls no step", async (t) => {
    const resumeState = { steps: { gone: 1, row: 2 }, cursors: { rows: 1 }, contains: { "cursor:rows": ["step:row"] } };
    const { id } = await runToEnd(t, nothing, { resumeState });
    assert.match((await linesOf(id, "warning")).join(), /stored steps: "gone"\./);
  });

  test("that ignores its timeout is reported, and delays its compensation until it ends", async (t) => {
    const held = gate();
    t.after(held.open);
    const seen = [];
    const running = runToEnd(t, ({ step }) =>
      step("deaf", () => held.opened, { timeoutMs: 1, attempts: 1 }).catch(({ type }) => seen.push(type)),
    );
    const { id, cause } = await until(() => client.stuckJobs[0]);
    assert.match(await until(async () => (await linesOf(id, "error"))[0]), /"deaf" is still running/);
    assert.deepEqual([cause, seen], ["step_timeout", []]);
    held.open();
    await running;
    assert.deepEqual([seen, client.stuckJobs], [["TimeoutError"], []]);
  });
});
