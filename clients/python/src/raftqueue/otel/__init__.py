"""Spans and metrics that follow the OpenTelemetry messaging conventions. Needs the package `opentelemetry-api`."""

import asyncio
import inspect
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from opentelemetry import metrics, trace
from opentelemetry.context import Context
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from .. import JobSuspended, Middleware, OutgoingJob, RunningJob

__all__ = ["OpenTelemetryMiddleware"]

_SCOPE = "raftqueue"
_BUCKETS_SECONDS = (0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 30, 60, 120, 300, 600, 1800, 3600)
_PROPAGATOR = TraceContextTextMapPropagator()


class OpenTelemetryMiddleware(Middleware):
    """Records the spans `send QUEUE` and `process QUEUE`, and carries each caller's trace context in its job's headers.

    Pass it to both clients and workers. The providers default to the global ones.
    """

    def __init__(
        self, *, tracer_provider: trace.TracerProvider | None = None, meter_provider: metrics.MeterProvider | None = None
    ) -> None:
        self._tracer = trace.get_tracer(_SCOPE, tracer_provider=tracer_provider)
        meter = metrics.get_meter(_SCOPE, meter_provider=meter_provider)
        self._sent = meter.create_counter("messaging.client.sent.messages", "{message}", "Jobs enqueued.")
        self._consumed = meter.create_counter("messaging.client.consumed.messages", "{message}", "Jobs leased and started.")
        advice: dict[str, Any] = {"explicit_bucket_boundaries_advisory": _BUCKETS_SECONDS}  # The default suits milliseconds.
        if advice.keys().isdisjoint(inspect.signature(meter.create_histogram).parameters):  # An old version of the API
            advice = {}
        self._durations = meter.create_histogram("messaging.process.duration", "s", "Duration of job handlers.", **advice)

    @contextmanager
    def enqueue(self, queue: str, jobs: Sequence[OutgoingJob]) -> Iterator[None]:
        if all(job.deferred for job in jobs):  # Nothing is sent now, so the jobs become children of the caller's span.
            _propagate(jobs)
            yield
            return
        attributes = _attributes("send", queue)
        with self._span(f"send {queue}", trace.SpanKind.PRODUCER, None, attributes) as span:
            if len(jobs) > 1:
                span.set_attribute("messaging.batch.message_count", len(jobs))
            elif jobs[0].type is not None:
                span.set_attribute("raftqueue.job.type", jobs[0].type)
            _propagate(jobs)
            try:
                yield
            except Exception as error:
                _record_failure(span, error)
                raise
            if len(jobs) == 1 and jobs[0].id is not None:
                span.set_attribute("messaging.message.id", jobs[0].id)
            self._sent.add(len(jobs), attributes)

    @contextmanager
    def handle(self, job: RunningJob) -> Iterator[None]:
        attributes = _attributes("process", job.queue)
        # A job without a trace context starts a trace, instead of joining the span in which the worker was started.
        parent = _PROPAGATOR.extract(job.headers, Context())
        with self._span(f"process {job.queue}", trace.SpanKind.CONSUMER, parent, attributes) as span:
            span.set_attributes({"messaging.message.id": job.id, "raftqueue.job.attempt": job.attempt})
            if job.type is not None:
                span.set_attribute("raftqueue.job.type", job.type)
            self._consumed.add(1, attributes)
            began_at = time.perf_counter()
            try:
                yield
            except BaseException as error:
                if _is_failure(error, job):
                    _record_failure(span, error)
                    attributes = {**attributes, "error.type": "_OTHER"}
                raise
            finally:
                self._durations.record(time.perf_counter() - began_at, attributes)

    @contextmanager
    def _span(self, name: str, kind: trace.SpanKind, parent: Context | None, attributes: dict[str, str]) -> Iterator[trace.Span]:
        with self._tracer.start_as_current_span(
            name, parent, kind, attributes, record_exception=False, set_status_on_exception=False
        ) as span:
            yield span


def _attributes(operation: str, queue: str) -> dict[str, str]:
    return {
        "messaging.system": "raftqueue",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": queue,
    }


def _propagate(jobs: Sequence[OutgoingJob]) -> None:
    for job in jobs:
        if "traceparent" not in job.headers:
            _PROPAGATOR.inject(job.headers)


def _is_failure(error: BaseException, job: RunningJob) -> bool:
    if isinstance(error, BaseExceptionGroup):
        return any(_is_failure(each, job) for each in error.exceptions)
    return not (isinstance(error, JobSuspended) or (job.cancelled and isinstance(error, asyncio.CancelledError)))


def _record_failure(span: trace.Span, error: BaseException) -> None:
    cls = type(error)
    span.set_attribute("error.type", cls.__qualname__ if cls.__module__ == "builtins" else f"{cls.__module__}.{cls.__qualname__}")
    span.record_exception(error)
    span.set_status(trace.StatusCode.ERROR, str(error))
