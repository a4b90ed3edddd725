// The middle stage of test_tracing.py. Each job's result is the span in which its handler ran.
import { trace } from "@opentelemetry/api";
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { RaftQueue } from "raftqueue";
import { openTelemetry } from "raftqueue/otel";

new NodeTracerProvider().register();

const concurrency = Number(process.argv[2]);
let running = 0;
let release;
const allAreRunning = new Promise((resolve) => (release = resolve));

await new RaftQueue({ middleware: [openTelemetry()] }).work({
  queues: ["traced-orders"],
  concurrency,
  handlers: {
    async pack(job) {
      // The handlers overlap, so a context that leaked between them would give a follow-up job the wrong trace.
      if (++running === concurrency) release();
      await allAreRunning;
      job.followUp("traced-parcels", { type: "ship", payload: job.payload });
      const span = trace.getActiveSpan();
      const { traceId, spanId } = span.spanContext();
      return { name: span.name, trace: traceId, id: spanId, parent: span.parentSpanContext?.spanId };
    },
  },
});
