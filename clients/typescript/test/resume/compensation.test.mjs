// The handler receives one step's final error while another step is still running.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { PermanentError } from "raftqueue";
import { gate } from "../support.mjs";
import { failing, runToEnd, warningsOf } from "./effects.mjs";

/** Runs the step "charge" beside one that fails. `charge` is called once the handler has called the step "refund". */
const runSaga = (t, charge) =>
  runToEnd(t, async ({ step }) => {
    const called = gate();
    try {
      await Promise.all([
        step("reserve", failing(new PermanentError("Sold out"))),
        step("charge", () => called.opened.then(charge)),
      ]);
    } catch {
      const refund = step("refund");
      called.open({ refund, step });
      await refund;
    }
  });

describe("a refund", { concurrency: true }, () => {
  for (const failures of [0, 1]) {
    test(`waits for a charge that fails ${failures} times`, async (t) => {
      const fail = failing(new Error("The bank is unavailable."), failures);
      const { state, effects } = await runSaga(t, async ({ refund, step }) => {
        await Promise.race([refund, delay(200)]);
        fail();
        await step("capture");
      });
      assert.deepEqual([state, effects], ["succeeded", ["capture", "charge", "refund"]]);
    });
  }

  test("starts after a minute if the charge awaits it, and the next step does not wait again", async (t) => {
    const { id, state, effects } = await runToEnd(t, async ({ step }) => {
      const [refunded, notified] = [gate(), gate()];
      const charge = () => refunded.opened.then(() => Promise.race([notified.opened, delay(30_000, null, { ref: false })]));
      const charging = step("charge", charge);
      await step("reserve", failing(new PermanentError("Sold out"))).catch(() => step("refund"));
      refunded.open();
      await step("notify");
      notified.open();
      await charging;
    });
    assert.deepEqual([state, effects], ["succeeded", ["refund", "notify", "charge"]]);
    assert.match(String(await warningsOf(id)), /60 s after a final error/);
  });
});
