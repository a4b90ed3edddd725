// Sleeping, snoozing and rescheduling a job that has steps, and the timeline in its log.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { PermanentError } from "raftqueue";
import { runDueJobs, testJob } from "raftqueue/testing";
import { assertRejected, client, jobsIn, jobWhere, runJob, uniqueName } from "../support.mjs";
import { failing, nothing, runToEnd, timelineOf } from "./effects.mjs";

const DAY_MS = 86_400_000;

test("a sleep follows the cluster's clock, and uses no attempt", async (t) => {
  const queue = uniqueName();
  const { id } = await client.enqueue(queue, {});
  t.mock.method(Date, "now", () => 0);
  const handlers = { run: (job) => job.sleep("day", DAY_MS) };
  assert.equal(await runDueJobs(client, { queues: [queue], handlers }), 1);
  const { state, attempt, resumeState, createdAt, runAt } = await client.getJob(id);
  assert.deepEqual([state, attempt], ["scheduled", 0]);
  assert.ok(Date.parse(createdAt) + DAY_MS <= resumeState.sleeps.day && resumeState.sleeps.day <= Date.parse(runAt));
});

describe("a handler", { concurrency: true }, () => {
  test("that is woken early sleeps until the stored end", async (t) => {
    const resumeState = { sleeps: { day: Date.now() + DAY_MS } };
    const { id } = await runJob(t, (job) => job.sleep("day", 0), { resumeState });
    const job = await jobWhere(id, ({ state }) => state === "scheduled");
    assert.deepEqual([job.resumeState, await timelineOf(id)], [resumeState, []]);
    assert.ok(Date.parse(job.runAt) >= resumeState.sleeps.day);
  });

  test("that snoozes keeps its steps, and enqueues only the follow-ups of its last run", async (t) => {
    let polls = 0;
    const { queue, effects, result, attempt } = await runToEnd(t, async (job) => {
      await job.step("start");
      job.followUp(job.queue, { type: "child" });
      return ++polls < 5 ? job.snooze({ delayMs: 1 }) : polls;
    });
    assert.deepEqual([effects, result, attempt, (await jobsIn(queue)).length], [["start"], 5, 1, 2]);
  });

  test("that starts over repeats its steps", async (t) => {
    const { effects } = await runToEnd(t, async ({ step, runs, reschedule }) => {
      await step("start");
      if (runs === 0) reschedule({ delayMs: 0, startOver: true });
    });
    assert.deepEqual(effects, ["start", "start"]);
  });

  test("logs each step with its write, and nothing for a replay", async (t) => {
    const flaky = failing(new RangeError("down"), 1);
    const { id, result } = await runToEnd(t, async ({ id, step, sleep, waitForJobs }) => {
      await step('a"', flaky);
      await waitForJobs("w", [{ type: "child" }]);
      await waitForJobs("x", [{ type: "child" }, { external: true, expireAfterMs: 1 }], { onFailure: "run" });
      await sleep("none", -1);
      await sleep("s", 5);
      return step("b", failing(new PermanentError("no"))).catch(() => timelineOf(id));
    });
    assert.deepEqual(await timelineOf(id), result);
    assert.deepEqual(result, [
      'Step "a\\"" failed after N ms: RangeError: down',
      'Step "a\\"" succeeded after N ms',
      'Wait "w" started',
      'Wait "w" ended',
      'Wait "x" started',
      'Wait "x" ended: 1 of 2 jobs failed',
      'Sleep "s" started for 5 ms',
      'Step "b" failed permanently after N ms: PermanentError: no',
    ]);
  });

  for (const [what, run, message] of [
    [
      "a reschedule after a step",
      (job) => job.step("a", nothing).then(() => job.reschedule({ delayMs: 0 })),
      /snooze.*startOver/,
    ],
    ["a snooze inside a step", (job) => job.step("a", () => job.snooze({ delayMs: 1 })), /snooze was called inside/],
    ["a snooze and a reschedule", (job) => (job.snooze({ delayMs: 1 }), job.reschedule({ delayMs: 1 })), /both/],
    ["a snooze without a delay", (job) => job.snooze("5s"), /needs a delay/],
    ["a sleep inside a step", (job) => job.step("a", () => job.sleep("s", 1)), /sleep "s" inside step "a"/],
    ["a duration that is not a number", (job) => job.sleep("s", "5s"), /milliseconds/],
    ["a duration that the cluster rejects", (job) => job.sleep("s", 1e18), /rejected the job's sleep/],
  ]) {
    test(`is rejected for ${what}`, (t) => assertRejected(t, run, message));
  }
});

test("a test job skips a sleep, and records a snooze", async () => {
  const job = testJob();
  await job.run(({ sleep, snooze }) => sleep("day", DAY_MS).then(() => snooze({ delayMs: 7 })));
  assert.equal(job.snoozeMs, 7);
});
