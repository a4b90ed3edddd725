// The recipes of docs/guides/waiting.md. Each test begins with the handlers, which are meant to be copied.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PermanentError } from "raftqueue";
import { runDueJobs } from "raftqueue/testing";
import { client, uniqueName } from "../support.mjs";

const DAY_MS = 86_400_000;
const logger = { warn() {}, error() {} };
const work = (queue, handlers, options) => runDueJobs(client, { queues: [queue], handlers, logger, ...options });
const complete = async (queue, key, result) => client.completeJob((await client.findJob(queue, key)).id, { result });

test("a reminder while an approval stays open", async () => {
  const reminded = [];
  const handlers = {
    async approve({ queue, payload: order, step, createExternal, waitForEvent }) {
      const event = await createExternal("approval", { uniqueKey: order, timeoutMs: 7 * DAY_MS });
      const reminder = { type: "remind", payload: { event, order }, delayMs: DAY_MS, unique: { key: `remind:${event}` } };
      await step("schedule-reminder", () => client.enqueue(queue, reminder));
      return (await waitForEvent("approval", event)).result;
    },
    async remind({ payload }) {
      const event = await client.getJob(payload.event);
      if (event && !event.finishedAt) reminded.push(payload.order);
    },
  };

  const queue = uniqueName();
  await client.enqueue(queue, { type: "approve", payload: "prompt" });
  const late = await client.enqueue(queue, { type: "approve", payload: "late" });
  await work(queue, handlers);
  await complete(queue, "prompt", "approved");
  await work(queue, handlers, { pullAheadMs: DAY_MS });
  await complete(queue, "late", "approved");
  await work(queue, handlers);
  assert.deepEqual([reminded, await client.waitForResult(late.id)], [["late"], "approved"]);
});

test("compensation after a child has died", async () => {
  const cancelled = [];
  const handlers = {
    async trip({ payload: parts, step, waitForJobs }) {
      const bookings = parts.map((part) => ({ type: "book", payload: part }));
      const outcomes = await waitForJobs("bookings", bookings, { onFailure: "run" });
      const booked = outcomes.filter(({ state }) => state === "succeeded");
      if (booked.length === parts.length) return;
      for (const { id, result } of booked) await step(`cancel-${id}`, () => cancelled.push(result));
      throw new PermanentError("The trip could not be booked.");
    },
    book({ payload: part }) {
      if (part === "hotel") throw new PermanentError("No room is free.");
      return `${part}-booking`;
    },
  };

  const queue = uniqueName();
  const { id } = await client.enqueue(queue, { type: "trip", payload: ["flight", "hotel", "car"] });
  await work(queue, handlers);
  await client.retryJob(id);
  await work(queue, handlers);
  await assert.rejects(client.waitForResult(id), /could not be booked/);
  assert.deepEqual(cancelled, ["flight-booking", "car-booking"]);
});

test("several votes for one decision", async () => {
  async function decide({ id, payload: voters, createExternal, waitForEvent }) {
    // All events exist before the first wait, so the votes can arrive in any order.
    const events = new Map();
    for (const voter of voters)
      events.set(voter, await createExternal(voter, { uniqueKey: `${id}:${voter}`, timeoutMs: DAY_MS }));
    let approvals = 0;
    for (const [voter, event] of events) {
      if ((await waitForEvent(voter, event)).result === "yes") approvals++;
    }
    return approvals;
  }

  const queue = uniqueName();
  const { id } = await client.enqueue(queue, { type: "decide", payload: ["ada", "bob", "cy"] });
  await work(queue, { decide });
  for (const [voter, vote] of Object.entries({ cy: "yes", ada: "no", bob: "yes" })) {
    await complete(queue, `${id}:${voter}`, vote);
    await work(queue, { decide });
  }
  assert.equal(await client.waitForResult(id), 2);
});

test("a total beside a cursor", async () => {
  async function sum({ payload: rowCount, cursor }) {
    const position = cursor("rows", { row: 0, total: 0 });
    while (position.value.row < rowCount) {
      const { row, total } = position.value;
      await position.advance({ row: row + 1, total: total + (await readAmount(row)) });
    }
    return position.value.total;
  }

  const reads = [];
  async function readAmount(row) {
    if (reads.push(row) === 3) throw new Error("The database is unavailable.");
    return 10 ** row;
  }
  const queue = uniqueName();
  const { id } = await client.enqueue(queue, { type: "sum", payload: 4, retry: { baseMs: 0 } });
  await work(queue, { sum });
  assert.deepEqual([await client.waitForResult(id), reads], [1_111, [0, 1, 2, 2, 3]]);
});

test("a changed wait under a new job type", async () => {
  async function refund({ id, createExternal, waitForEvent }) {
    const event = await createExternal("manager", { uniqueKey: `${id}:manager` });
    return (await waitForEvent("manager", event)).result;
  }
  async function refundV2({ id, createExternal, waitForEvent }) {
    const event = await createExternal("finance", { uniqueKey: `${id}:finance` });
    return (await waitForEvent("finance", event)).result;
  }
  // The new release keeps the old handler until no job of its type is left.
  const [oldRelease, newRelease] = [{ refund }, { refund, "refund-v2": refundV2 }];

  const queue = uniqueName();
  const before = await client.enqueue(queue, { type: "refund" });
  await work(queue, oldRelease);
  const after = await client.enqueue(queue, { type: "refund-v2" });
  await work(queue, newRelease);
  await complete(queue, `${before.id}:manager`, "manager");
  await complete(queue, `${after.id}:finance`, "finance");
  await work(queue, newRelease);
  assert.deepEqual([await client.waitForResult(before.id), await client.waitForResult(after.id)], ["manager", "finance"]);
});
