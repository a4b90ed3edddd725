// Tests raftqueue/outbox with PostgreSQL and the relay.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import { trace } from "@opentelemetry/api";
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { Pool } from "pg";
import { InvalidPayloadError, RaftQueue } from "raftqueue";
import { openTelemetry } from "raftqueue/otel";
import { JobOutbox } from "raftqueue/outbox";
import { z } from "zod";
import { compile, examplesOf } from "./guides.mjs";
import { client, deadServer, gate, jobsIn, uniqueName } from "./support.mjs";

const pool = new Pool({ connectionString: process.env.DATABASE_URL });
const relay = (...args) => execFileSync("raftqueue", ["relay", ...args], { encoding: "utf8", stdio: "pipe" });
const drain = () => relay(process.env.DATABASE_URL, "--drain");

async function connect(t) {
  const connection = await pool.connect();
  t.after(() => connection.release());
  return connection;
}

before(() => pool.query(`${relay("--print-schema", "postgres")}; create table orders (id int primary key)`));
after(() => pool.end());

test("the guide's job exists if its transaction commits, and not if it is rolled back", async (t) => {
  await compile(t, examplesOf("outbox.md"), "shop", "module");
  const { placeOrder } = await import("./shop/out/place-order.js");
  await placeOrder(pool, 7);
  await assert.rejects(placeOrder(pool, 7), /duplicate key/);
  await placeOrder(pool, 8);
  drain();
  const jobs = (await jobsIn("parcels")).map(({ type, payload }) => `${type} ${payload.order}`);
  assert.deepEqual(jobs, ["ship 7", "ship 8"]);
});

test("a job keeps its options, bytes and the headers of middleware, and needs no cluster to be written", async (t) => {
  const enqueue = (_, [job], next, { method }) => next([{ ...job, headers: { method } }]);
  const outbox = new JobOutbox(new RaftQueue({ servers: deadServer, middleware: [{ enqueue }] }));
  const [queue, payload, runAt] = [uniqueName(), Uint8Array.of(0, 255), new Date("2100-01-01T00:00:00Z")];
  await outbox.enqueue(await connect(t), queue, { payload, runAt, priority: 5 });
  drain();
  const job = await client.getJob((await jobsIn(queue))[0].id);
  assert.deepEqual([job.payload, new Date(job.runAt), job.priority, job.headers], [payload, runAt, 5, { method: "outbox" }]);
});

test("a job is written to the outbox of a schema", async (t) => {
  const [schema, queue] = ['My "Shop"', uniqueName()];
  await pool.query(`create schema "My ""Shop"""; ${relay("--print-schema", "postgres", "--schema", schema)}`);
  await new JobOutbox(client, { schema }).enqueue(await connect(t), queue, {});
  relay(process.env.DATABASE_URL, "--drain", "--schema", schema);
  assert.equal((await jobsIn(queue)).length, 1);
});

test("a job continues the trace in which it was written", async (t) => {
  new NodeTracerProvider().register();
  const outbox = new JobOutbox(new RaftQueue({ middleware: [openTelemetry()] }));
  const [connection, queue] = [await connect(t), uniqueName()];
  const { traceId, spanId } = await trace
    .getTracer("shop")
    .startActiveSpan("request", (span) => outbox.enqueue(connection, queue, {}).then(() => span.spanContext()));
  drain();
  assert.equal((await jobsIn(queue))[0].headers.traceparent, `00-${traceId}-${spanId}-01`);
});

test("a pool, a ref and an invalid job are rejected without a row", async (t) => {
  const [outbox, connection, queue] = [new JobOutbox(client), await connect(t), uniqueName()];
  await assert.rejects(outbox.enqueue(pool, queue, {}), /not its pool/);
  await assert.rejects(outbox.enqueue(connection, queue, { ref: "a" }), /cannot have a ref/);
  await assert.rejects(outbox.enqueue(connection, queue, { dependsOn: ["#a"] }), /cannot have a ref/);
  await assert.rejects(outbox.enqueue(connection, queue, [{}]), /A job is an object/);
  await assert.rejects(outbox.enqueue(connection, queue, { delayMs: NaN }), RangeError);
  const validating = new JobOutbox(new RaftQueue({ schemas: { ship: z.number() } }));
  await assert.rejects(validating.enqueue(connection, queue, { type: "ship", payload: "7" }), InvalidPayloadError);
  assert.equal((await pool.query("select from raftqueue_outbox where queue = $1", [queue])).rowCount, 0);
});

const rowsOf = async (queue) => (await pool.query("select from raftqueue_outbox where queue = $1", [queue])).rowCount;

for (const [name, options] of Object.entries({
  "no middleware": {},
  "a schema and tracing": { schemas: { ship: z.number() }, middleware: [openTelemetry()] },
})) {
  test(`with ${name}, the insert precedes the rollback that a concurrent failure causes`, async (t) => {
    const [outbox, connection, queue] = [new JobOutbox(new RaftQueue(options)), await connect(t), uniqueName()];
    await connection.query("begin");
    const query = t.mock.method(connection, "query");
    const valid = outbox.enqueue(connection, queue, { type: "ship", payload: 7 });
    const sent = query.mock.calls.map((call) => call.arguments[0].split(" ")[0]);
    const failing = options.schemas ? outbox.enqueue(connection, queue, { type: "ship" }) : Promise.reject(new Error("sold out"));
    await Promise.all([valid, failing]).catch(() => connection.query("rollback"));
    await valid;
    assert.deepEqual([await rowsOf(queue), sent], [0, ["insert"]]);
  });
}

for (const [name, delayedBy] of Object.entries({
  middleware: (opened) => ({ middleware: [{ enqueue: (_, jobs, next) => opened.then(() => next(jobs)) }] }),
  "a schema": (opened) => ({ schemas: { ship: z.number().refine(() => opened.then(() => true)) } }),
})) {
  test(`an insert that is delayed by ${name} happens only in the transaction of its call`, async (t) => {
    const connection = await connect(t);
    for (const meanwhile of ["rollback", "rollback; begin", "commit", "select"]) {
      const [{ opened, open }, queue] = [gate(), uniqueName()];
      await connection.query("begin");
      const call = new JobOutbox(new RaftQueue(delayedBy(opened))).enqueue(connection, queue, { type: "ship", payload: 7 });
      await connection.query(meanwhile);
      open();
      await (meanwhile === "select" ? call : assert.rejects(call, /transaction ended/));
      await connection.query("commit");
      assert.equal(await rowsOf(queue), meanwhile === "select" ? 1 : 0);
    }
  });
}
