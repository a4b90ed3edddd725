import {
  context,
  createContextKey,
  createTraceState,
  isSpanContextValid,
  metrics,
  SpanKind,
  SpanStatusCode,
  trace,
  type Attributes,
  type Context,
  type Span,
} from "@opentelemetry/api";
import type { EnqueuedJob, NewJob } from "./types/jobs.js";
import type { EnqueueContext, HandleContext, Middleware } from "./types/middleware.js";
import type { RunningJob } from "./types/worker.js";

const SCOPE = "raftqueue";
const TRACEPARENT = /^00-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})$/;

/** The key that `suppressTracing` of the SDK sets. The API package has no function for it. */
const SUPPRESS_TRACING = createContextKey("OpenTelemetry SDK Context Key SUPPRESS_TRACING");

/**
 * Returns middleware that records the spans `send QUEUE` and `process QUEUE` and the messaging metrics with the global providers
 * of OpenTelemetry. It connects the spans through the job's `traceparent` and `tracestate` headers, as the other clients do.
 */
export function openTelemetry(): Middleware {
  return new Telemetry();
}

class Telemetry implements Middleware {
  /** A batch handler runs outside the spans of its jobs, but their follow-up jobs continue their traces. */
  readonly #spans = new WeakMap<RunningJob, Span>();
  #instruments: ReturnType<typeof createInstruments> | undefined;

  /** Created on first use, because a meter that is obtained before the SDK has started never records anything. */
  get #metrics() {
    return (this.#instruments ??= createInstruments());
  }

  async enqueue(
    queue: string,
    jobs: readonly NewJob[],
    next: (jobs: readonly NewJob[]) => Promise<EnqueuedJob[]>,
    call: EnqueueContext,
  ): Promise<EnqueuedJob[]> {
    if (call.parent) return next(withHeaders(jobs, headersOf(trace.getActiveSpan() ?? this.#spans.get(call.parent))));
    if (call.method === "outbox") return next(withHeaders(jobs, headersOf(trace.getActiveSpan())));
    const common = attributesOf("send", queue);
    const isSingle = call.method === "enqueue";
    const own = isSingle ? { "raftqueue.job.type": jobs[0]!.type } : { "messaging.batch.message_count": jobs.length };
    const span = trace
      .getTracer(SCOPE)
      .startSpan(`send ${queue}`, { kind: SpanKind.PRODUCER, attributes: { ...common, ...own } });
    let active = trace.setSpan(context.active(), span);
    if (call.idempotencyKey === undefined) {
      jobs = withHeaders(jobs, headersOf(span));
    } else {
      call.traceparent = headersOf(span)?.traceparent;
      // The instrumentation of fetch would add a second traceparent to the request, and the cluster would ignore both.
      active = active.setValue(SUPPRESS_TRACING, true);
    }
    try {
      const results = await context.with(active, next, undefined, jobs);
      if (isSingle) span.setAttribute("messaging.message.id", results[0]!.id);
      this.#metrics.sent.add(jobs.length, common);
      return results;
    } catch (error) {
      recordFailure(span, error);
      throw error;
    } finally {
      span.end();
    }
  }

  async handle(job: RunningJob, run: HandleContext, next: () => Promise<unknown>): Promise<unknown> {
    let common = attributesOf("process", job.queue);
    const own = { "messaging.message.id": job.id, "raftqueue.job.type": job.type, "raftqueue.job.attempt": job.attempt };
    const parent = withSender(context.active(), job.headers);
    const options = { kind: SpanKind.CONSUMER, attributes: { ...common, ...own } };
    const span = trace.getTracer(SCOPE).startSpan(`process ${job.queue}`, options, parent);
    this.#spans.set(job, span);
    this.#metrics.consumed.add(1, common);
    const startedAt = performance.now();
    try {
      return await context.with(trace.setSpan(parent, span), next);
    } catch (error) {
      if (run.isFailure(error)) {
        recordFailure(span, error);
        common = { ...common, "error.type": "_OTHER" };
      }
      throw error;
    } finally {
      this.#metrics.duration.record((performance.now() - startedAt) / 1_000, common);
      span.end();
    }
  }
}

function createInstruments() {
  const meter = metrics.getMeter(SCOPE);
  const unit = "{message}";
  return {
    sent: meter.createCounter("messaging.client.sent.messages", { unit, description: "Jobs enqueued." }),
    consumed: meter.createCounter("messaging.client.consumed.messages", { unit, description: "Jobs leased and started." }),
    duration: meter.createHistogram("messaging.process.duration", {
      unit: "s",
      description: "Duration of job handlers.",
      // The default boundaries are meant for milliseconds.
      advice: {
        explicitBucketBoundaries: [
          0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 30, 60, 120, 300, 600, 1800, 3600,
        ],
      },
    }),
  };
}

function attributesOf(operation: "send" | "process", queue: string): Attributes {
  return {
    "messaging.system": "raftqueue",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "messaging.destination.name": queue,
  };
}

/** The global propagator is not used, because other clients read only these headers, and baggage could exceed a job's limit. */
function headersOf(span: Span | undefined): Record<string, string> | undefined {
  const ids = span?.spanContext();
  if (!ids || !isSpanContextValid(ids)) return undefined;
  const traceparent = `00-${ids.traceId}-${ids.spanId}-${ids.traceFlags.toString(16).padStart(2, "0")}`;
  const tracestate = ids.traceState?.serialize();
  return tracestate ? { traceparent, tracestate } : { traceparent };
}

function withHeaders(jobs: readonly NewJob[], headers: Record<string, string> | undefined): readonly NewJob[] {
  return headers
    ? jobs.map((job) => (job.headers?.traceparent ? job : { ...job, headers: { ...job.headers, ...headers } }))
    : jobs;
}

function withSender(active: Context, { traceparent = "", tracestate }: Record<string, string> = {}): Context {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(traceparent) ?? [];
  if (!traceId || !spanId || !flags) return active;
  const traceState = tracestate ? createTraceState(tracestate) : undefined;
  return trace.setSpanContext(active, { traceId, spanId, traceFlags: parseInt(flags, 16), traceState, isRemote: true });
}

function recordFailure(span: Span, error: unknown): void {
  const { name, message, stack } = Object(error) as Partial<Error>;
  const text = typeof error === "string" ? error : message;
  span.setAttribute("error.type", name ?? "_OTHER");
  if (name) span.recordException({ name, message, stack });
  span.setStatus({ code: SpanStatusCode.ERROR, message: text });
}
