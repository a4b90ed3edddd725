import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { describe, test } from "node:test";
import { context, createTraceState, metrics, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { HttpInstrumentation } from "@opentelemetry/instrumentation-http";
import { UndiciInstrumentation } from "@opentelemetry/instrumentation-undici";
import { MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { batchHandler, PermanentError, RaftQueue } from "raftqueue";
import { openTelemetry } from "raftqueue/otel";
import { client as plain, jobsIn, startWorker, uniqueName, until } from "./support.mjs";

// An application may create its middleware before it starts the SDK.
const middleware = [openTelemetry()];
const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const reader = new (class extends MetricReader {})();
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
new HttpInstrumentation();
new UndiciInstrumentation();
// The instrumentation patches the module when it is required.
createRequire(import.meta.url)("node:http");

const patient = { requestTimeoutMs: 60_000, retryForMs: 60_000 };
const client = new RaftQueue({ ...patient, middleware });
const spansNamed = (name) => exporter.getFinishedSpans().filter((span) => span.name === name);
const traceOf = (job) => job.headers?.traceparent?.split("-")[1];
const idOf = (span) => span.spanContext().spanId;

/** Runs the action in a new trace, and passes it the trace's id. */
const inTrace = (action) =>
  trace.getTracer("test").startActiveSpan("request", { root: true }, async (span) => {
    const { traceId } = span.spanContext();
    await action(traceId);
    return traceId;
  });

/** Enqueues three jobs concurrently. The payload of each is the id of its caller's trace. */
async function enqueueInThreeTraces(producer, queue = uniqueName()) {
  await Promise.all([1, 2, 3].map(() => inTrace((traceId) => producer.enqueue(queue, { payload: traceId }))));
  const jobs = await jobsIn(queue);
  assert.equal(jobs.length, 3);
  return jobs;
}

for (const [name, transport] of Object.entries({ "node:http": patient, fetch: { ...patient, fetch } })) {
  describe(`with the instrumentation of ${name}`, () => {
    test("concurrent enqueues keep their own traces", async () => {
      for (const job of await enqueueInThreeTraces(new RaftQueue({ ...transport, middleware }))) {
        assert.equal(traceOf(job), job.payload);
      }
    });

    test("a call with an idempotency key is traced, and can be repeated in another trace", async () => {
      const [queue, producer] = [uniqueName(), new RaftQueue({ ...transport, middleware })];
      const enqueue = () => inTrace(() => producer.enqueue(queue, {}, { idempotencyKey: "key" }));
      const first = await enqueue();
      await enqueue();
      assert.deepEqual((await jobsIn(queue)).map(traceOf), [first]);
    });

    test("without the middleware, no job gets the trace of another caller", async () => {
      const jobs = await enqueueInThreeTraces(new RaftQueue(transport));
      for (const job of jobs) assert.ok(!jobs.some((other) => other !== job && other.payload === traceOf(job)));
      // A shared fetch gets a trace of its own, because the client cannot remove the header.
      if (!transport.fetch) assert.deepEqual(jobs.map(traceOf), [undefined, undefined, undefined]);
    });

    test("without the middleware, a call that shares no request keeps its trace", async () => {
      const queue = uniqueName();
      const traceId = await inTrace(() => new RaftQueue(transport).enqueue(queue, {}));
      assert.deepEqual((await jobsIn(queue)).map(traceOf), [traceId]);
    });
  });
}

test("a failed job has the spans and metrics of the .NET client", async (t) => {
  const queue = uniqueName();
  const caller = { traceId: "a".repeat(32), spanId: "b".repeat(16), traceFlags: 1, traceState: createTraceState("k=v") };
  const { id } = await context.with(trace.setSpanContext(ROOT_CONTEXT, caller), () => client.enqueue(queue, { type: "run" }));
  startWorker(t, { queues: [queue], handlers: { run: () => Promise.reject(new PermanentError("no")) } }, client);
  await assert.rejects(plain.waitForResult(id));

  const [[send], [run]] = [spansNamed(`send ${queue}`), spansNamed(`process ${queue}`)];
  const attributes = (operation) => ({
    "messaging.system": "raftqueue",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "messaging.destination.name": queue,
    "messaging.message.id": id,
    "raftqueue.job.type": "run",
  });
  assert.deepEqual([send.kind, send.parentSpanContext.spanId], [SpanKind.PRODUCER, caller.spanId]);
  assert.deepEqual(send.attributes, attributes("send"));
  assert.deepEqual([run.kind, run.parentSpanContext.spanId], [SpanKind.CONSUMER, idOf(send)]);
  assert.deepEqual(run.attributes, { ...attributes("process"), "raftqueue.job.attempt": 1, "error.type": "PermanentError" });
  assert.deepEqual([run.status, run.events[0].name], [{ code: SpanStatusCode.ERROR, message: "no" }, "exception"]);
  assert.equal(run.spanContext().traceState.serialize(), "k=v");

  const recorded = (await reader.collect()).resourceMetrics.scopeMetrics.find(({ scope }) => scope.name === "raftqueue");
  const counts = recorded.metrics.map(({ descriptor, dataPoints }) => {
    const { value, attributes } = dataPoints.find((point) => point.attributes["messaging.destination.name"] === queue);
    return [descriptor.name, value.count ?? value, attributes["error.type"]];
  });
  assert.deepEqual(counts, [
    ["messaging.client.sent.messages", 1, undefined],
    ["messaging.client.consumed.messages", 1, undefined],
    ["messaging.process.duration", 1, "_OTHER"],
  ]);
  assert.equal(recorded.metrics[2].dataPoints[0].value.buckets.boundaries.at(-1), 3600);
});

test("child and follow-up jobs continue the trace, and a wait is not an error", async (t) => {
  const [queue, later] = [uniqueName(), uniqueName()];
  const traceId = await inTrace(() => client.enqueueMany(queue, [{ type: "parent" }]));
  const parent = async (job) => {
    await job.waitForJobs("child", [{ type: "child" }]);
    job.followUp(later, {});
  };
  startWorker(t, { queues: [queue], handlers: { parent, child() {} } }, client);
  const followUp = await until(async () => (await jobsIn(later))[0]);

  const [first, child, second] = spansNamed(`process ${queue}`);
  assert.equal(spansNamed(`send ${queue}`)[0].attributes["messaging.batch.message_count"], 1);
  assert.deepEqual([first.status.code, first.events], [SpanStatusCode.UNSET, []]);
  assert.equal(child.parentSpanContext.spanId, idOf(first));
  assert.equal(followUp.headers.traceparent, `00-${traceId}-${idOf(second)}-01`);
});

test("the follow-up jobs of a batch continue the traces of their own jobs", async (t) => {
  const [queue, later] = [uniqueName(), uniqueName()];
  await enqueueInThreeTraces(client, queue);
  const forward = (jobs) => jobs.forEach(({ followUp, payload }) => followUp(later, { payload }));
  startWorker(t, { queues: [queue], handlers: { forward: batchHandler(forward, { maxSize: 3 }) } }, client);
  await until(async () => (await jobsIn(later)).length === 3);
  for (const job of await jobsIn(later)) assert.equal(traceOf(job), job.payload);
});

test("a job without a trace does not join that of the code that started the worker", async (t) => {
  const queue = uniqueName();
  await Promise.all([plain.enqueue(queue, {}), plain.enqueue(queue, {})]);
  await inTrace(() => startWorker(t, { queues: [queue], handlers: { run() {} } }, client));
  const span = await until(() => spansNamed(`process ${queue}`)[0]);
  assert.equal(span.parentSpanContext, undefined);
});
