// A value arrives with the data that was written, or its write fails with an error that names the member.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { PermanentError, RaftQueue } from "raftqueue";
import { JobOutbox } from "raftqueue/outbox";
import { testJob } from "raftqueue/testing";
import { assertRejected, client, runJob, server, startWorker, uniqueName } from "../support.mjs";

class Money {
  currency = "EUR";
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}

class Row {
  constructor(value) {
    this.value = value;
  }
  get label() {
    return this.#format();
  }
  #format() {
    return `#${this.value}`;
  }
}

const LOSSY = [
  ...[NaN, -Infinity, 1n, Symbol(), () => {}, "\ud800", { "\ud800": 1 }, new Date(NaN), /a/, Promise.resolve(), [1].values()],
  ...[new Map([[1, 2]]), runInNewContext("new Set([1])"), new Uint8Array(1), new ArrayBuffer(1), new Blob(["a"])],
  ...[new URLSearchParams("a=1"), Object.assign(new Error("a"), { code: 1 }), new Money(), new (class extends Money {})()],
  ...[Object.assign(Object.create({ a: 1 }), { b: 2 }), { toJSON: () => NaN }],
  ...["toJSON", "toISOString"].map((method) => Object.assign(new Date(0), { [method]: () => NaN })),
];

/** Applies the documented conversions, none of which loses data. */
function dataOf(value, isInInstance = false) {
  if (isInInstance && typeof value === "function") return undefined;
  if (value === 0 || value == null) return value === 0 ? 0 : value;
  if (value instanceof Date && !isNaN(value)) return value.toISOString();
  if (Buffer.isBuffer(value)) return { type: "Buffer", data: [...value] };
  if (Array.isArray(value)) return Array.from(value, (each) => dataOf(each, isInInstance) ?? null);
  if (![Object.prototype, Row.prototype, null].includes(Object.getPrototypeOf(value))) return value;
  const entries = Object.entries(value).map(([name, each]) => [name, dataOf(each, isInInstance || value instanceof Row)]);
  return Object.fromEntries(entries.filter(([, each]) => each !== undefined));
}

const nested = (...leaves) =>
  fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(...leaves),
      fc.sparseArray(tie("value"), { maxLength: 3 }),
      fc.dictionary(fc.oneof(fc.string(), fc.constant("__proto__")), tie("value"), { maxKeys: 3 }),
      tie("value").map((value) => new Row(value)),
    ),
  })).value;

async function forAll(values, onRejected) {
  const [queue, seed] = [uniqueName(), Number(process.env.SEED ?? Date.now() % 2 ** 31)];
  const viaNode = async (payload) => (await client.getJob((await client.enqueue(queue, { payload })).id)).payload;
  const property = fc.asyncProperty(values, async (member) => {
    for (const write of [viaNode, (value) => testJob().step("a", () => value)]) {
      await write({ member }).then((received) => assert.deepEqual(received, dataOf({ member })), onRejected);
    }
  });
  await fc.assert(property, { seed, numRuns: 300 }).catch((cause) => {
    throw new Error(`Replay: SEED=${seed} npm test -- test/client/values.test.mjs`, { cause });
  });
}

test("supported values return equal", () => {
  const numbers = [fc.double({ noNaN: true, noDefaultInfinity: true }), fc.bigInt(-(2n ** 70n), 2n ** 70n).map(Number)];
  const objects = [fc.date({ noInvalidDate: true }), fc.uint8Array().map((bytes) => Buffer.from(bytes))];
  const others = [fc.string({ unit: "binary" }), fc.constantFrom(undefined, null, -0, true)];
  return forAll(nested(...numbers, ...objects, ...others), assert.ifError);
});

test("any value returns equal or is rejected", () => {
  const kinds = { withBigInt: true, withBoxedValues: true, withDate: true, withMap: true, withSet: true, withTypedArray: true };
  const values = nested(fc.anything({ ...kinds, maxDepth: 1 }), fc.constantFrom(...LOSSY));
  return forAll(values, (error) => assert.match(error.message, /\.member\b/));
});

const validating = new RaftQueue({ schemas: { a: { "~standard": { validate: (value) => ({ value }) } } } });
for (const [name, write] of Object.entries({
  enqueue: (payload) => client.enqueue(uniqueName(), { payload }),
  enqueueMany: (payload) => client.enqueueMany(uniqueName(), [{}, { payload }]),
  "a client with schemas": (payload) => validating.enqueue(uniqueName(), { type: "a", payload }),
  putSchedule: (payload) => client.putSchedule(uniqueName(), { everyMs: 1e9, queue: "q", job: { payload } }),
  completeJob: (result) => client.completeJob("none", { result }),
  "the outbox": (payload) => new JobOutbox(client).enqueue({ query: async () => ({ rows: [] }) }, "q", { payload }),
  testJob: (payload) => testJob({ payload }),
  "a test job's setProgress": (value) => testJob().setProgress(value),
  followUp: (payload) => testJob().followUp("q", { payload }),
  reschedule: (payload) => testJob().reschedule({ delayMs: 1, payload }),
  "a cursor": (value) => testJob().cursor("a", 0).advance(value),
  "a step's error": (details) => testJob().step("a", () => Promise.reject(new PermanentError("no", { details }))),
})) {
  test(`${name} names the member that would lose data`, async () => {
    for (const value of LOSSY) await assert.rejects(async () => write({ member: [value] }), /\.member\.0/);
  });
}

test("the payloads of children and events are checked", async (t) => {
  const payload = { member: NaN };
  await assertRejected(t, (job) => job.createExternal("a", { payload }), /payload\.member/);
  await assertRejected(t, (job) => job.waitForJobs("a", [{ type: "run", payload }]), /payload\.member/);
});

test("a rejected result does not repeat the handler", async (t) => {
  for (const member of [NaN, new Money(), Promise.resolve()]) {
    const { result } = await runJob(t, () => ({ member }));
    await assert.rejects(result(), ({ job }) => job.attempt === 1 && /^.*result\.member/.test(job.error));
    await assert.rejects(
      testJob().run(() => ({ member })),
      /result\.member/,
    );
  }
});

test("what a handler returns incidentally does not fail its job", async (t) => {
  const error = Object.assign(new RangeError("no"), { code: 7 });
  const { result } = await runJob(t, () => [undefined, new Response("a"), { id: 1, save() {} }, { reason: error }]);
  assert.deepEqual(await result(), [null, {}, { id: 1 }, { reason: { name: "RangeError", message: "no", code: 7 } }]);
});

test("instances without hidden data are accepted", async () => {
  const money = Object.assign(new Money(), { toJSON: () => 5 });
  const values = [new (class {})(), new Row({ parse() {} }), money, money, runInNewContext("({ a: [1] })")];
  assert.deepEqual(await testJob().step("a", () => values), [{}, { value: {} }, 5, 5, { a: [1] }]);
});

test("invalid progress is reported once, and does not fail the job", async (t) => {
  const { result, worker } = await runJob(t, (job) => [NaN, NaN].forEach((ratio) => job.setProgress({ ratio })));
  await result();
  assert.equal(worker.messages.filter((message) => message.includes("progress.ratio is NaN")).length, 1);
});

test("an integer from another language keeps its digits", async (t) => {
  const [queue, text] = [uniqueName(), '" 9007199254740993' + "\\".repeat(400_000)];
  const numbers = "9007199254740993, -9223372036854775808,9007199254740991,0.10000000000000000";
  const body = `{"type":"a","payload":[${numbers},${JSON.stringify(text)}]}`;
  const headers = { "Content-Type": "application/json", Authorization: `Bearer ${process.env.RAFTQUEUE_TOKEN}` };
  const { id } = await (await fetch(`${server}/v1/queues/${queue}/jobs`, { method: "POST", headers, body })).json();
  const leased = await new Promise((a) => startWorker(t, { queues: [queue], handlers: { a } }));
  for (const { payload } of [leased, await client.getJob(id)]) {
    assert.deepEqual(payload.slice(0, 4), [2n ** 53n + 1n, -(2n ** 63n), 2 ** 53 - 1, 0.1]);
    assert.equal(payload[4], text);
  }
});

test("a safe integer of 16 digits, such as a fence, does not need the slow parser", async (t) => {
  const parse = t.mock.method(JSON, "parse");
  const countRevivers = () => parse.mock.calls.filter((call) => call.arguments.length > 1).length;
  const read = (payload) =>
    new RaftQueue({ servers: [server], fetch: async () => new Response(`{"payload":${payload}}`) }).getJob("a");
  assert.equal((await read("8999999999999999")).payload, 8999999999999999);
  assert.equal(countRevivers(), 0);
  for (const large of [2n ** 53n + 1n, -(2n ** 53n) - 1n, 10n ** 16n + 1n]) assert.equal((await read(large)).payload, large);
  assert.equal(countRevivers(), 3);
});
