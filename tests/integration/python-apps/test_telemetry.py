"""OpenTelemetry, and the middleware of the guide, with the real SDKs."""

import asyncio
import contextlib
import logging
import re
import uuid
from pathlib import Path

import pytest
import sentry_sdk
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import SpanKind, StatusCode
from sentry_sdk.transport import Transport

import raftqueue
from raftqueue.otel import OpenTelemetryMiddleware

PATIENCE_SECONDS = 120
GUIDE = Path(__file__).parents[3] / "docs/guides/python/middleware.md"
AT_ONCE = raftqueue.Backoff("fixed", base=0.01)


class Telemetry:
    def __init__(self):
        self._exporter, self._reader, provider = InMemorySpanExporter(), InMemoryMetricReader(), TracerProvider()
        provider.add_span_processor(SimpleSpanProcessor(self._exporter))
        self.tracer = provider.get_tracer("application")
        self.middleware = [OpenTelemetryMiddleware(tracer_provider=provider, meter_provider=MeterProvider([self._reader]))]

    def spans(self, kind, job_id=None):
        spans = [span for span in self._exporter.get_finished_spans() if span.kind == kind]
        return [span for span in spans if job_id in (None, span.attributes.get("messaging.message.id"))]

    def points(self, name):
        [metrics] = self._reader.get_metrics_data().resource_metrics[0].scope_metrics
        return next(metric.data.data_points for metric in metrics.metrics if metric.name == name)


@pytest.fixture
def telemetry():
    return Telemetry()


@pytest.fixture
def queue():
    return "telemetry-" + uuid.uuid4().hex


def example(text):
    """Runs the example of the guide that contains the text, and returns its variables."""
    [code] = [code for code in re.findall(r"(?ms)^```python\n(.*?)^```", GUIDE.read_text(encoding="utf-8")) if text in code]
    exec(code, names := {})
    return names


@contextlib.asynccontextmanager
async def serving(worker, middleware=()):
    running = asyncio.create_task(worker.run_async())
    try:
        async with raftqueue.AsyncClient(request_timeout=PATIENCE_SECONDS, middleware=middleware) as client:
            yield client
    finally:
        worker.stop()
        await running


async def outcome(client, job_id):
    try:
        return await client.wait_for_result(job_id, PATIENCE_SECONDS)
    except (raftqueue.JobDeadError, raftqueue.JobCancelledError) as error:
        return error.job.state


@pytest.mark.parametrize("kind", ["thread", "coroutine", "batch"])
def test_concurrent_enqueues_keep_their_own_traces(telemetry, queue, kind):
    def plain(job):
        with telemetry.tracer.start_as_current_span("work") as span:
            return span.parent.span_id

    async def coroutine(job):
        return plain(job)

    worker = raftqueue.Worker(queue, middleware=telemetry.middleware)
    if kind == "batch":
        worker.batch_handler("mail", max_size=3, max_wait=PATIENCE_SECONDS)(lambda jobs: None)
    else:
        worker.handler("mail")(plain if kind == "thread" else coroutine)

    async def request(client):
        with telemetry.tracer.start_as_current_span("request") as span:
            job = await client.enqueue(queue, type="mail")
        return span.get_span_context(), job.id, await outcome(client, job.id)

    async def main():
        async with serving(worker, telemetry.middleware) as client:
            return await asyncio.gather(*(request(client) for _ in range(3)))

    for root, job_id, parent_of_work in asyncio.run(main()):
        [send], [process] = telemetry.spans(SpanKind.PRODUCER, job_id), telemetry.spans(SpanKind.CONSUMER, job_id)
        assert process.context.trace_id == root.trace_id
        assert (send.parent.span_id, process.parent.span_id) == (root.span_id, send.context.span_id)
        assert parent_of_work == (None if kind == "batch" else process.context.span_id)
        for span, operation, more in (send, "send", {}), (process, "process", {"raftqueue.job.attempt": 1}):
            assert span.name == f"{operation} {queue}"
            assert dict(span.attributes) == {
                "messaging.system": "raftqueue",
                "messaging.operation.name": operation,
                "messaging.operation.type": operation,
                "messaging.destination.name": queue,
                "messaging.message.id": job_id,
                "raftqueue.job.type": "mail",
                **more,
            }
    for name in "messaging.client.sent.messages", "messaging.client.consumed.messages":
        assert [point.value for point in telemetry.points(name)] == [3]


def test_a_call_with_an_idempotency_key_can_be_repeated_from_another_trace(telemetry, queue):
    with raftqueue.Client(request_timeout=PATIENCE_SECONDS, middleware=telemetry.middleware) as client:
        ones = [client.enqueue(queue, idempotency_key="one") for _ in range(2)]
        lists = [client.enqueue_many(queue, [raftqueue.NewJob()] * 2, idempotency_key="many") for _ in range(2)]
        assert (ones[0], lists[0]) == (ones[1], lists[1])
        one, _, many, _ = telemetry.spans(SpanKind.PRODUCER)
        for job, span in (ones[0], one), (lists[0][1], many):
            assert f"{span.context.trace_id:032x}-{span.context.span_id:016x}" in client.get_job(job.id).headers["traceparent"]
        assert many.attributes["messaging.batch.message_count"] == 2
        own = {"traceparent": f"00-{'1' * 32}-{'2' * 16}-01"}
        assert client.get_job(client.enqueue(queue, headers=own).id).headers == own
        with pytest.raises(raftqueue.RequestFailedError):
            client.enqueue(queue, priority=10)
        assert telemetry.spans(SpanKind.PRODUCER)[-1].status.status_code == StatusCode.ERROR


def test_children_and_follow_ups_continue_the_trace_and_only_failures_are_errors(telemetry, queue):
    worker, started = raftqueue.Worker(queue, lease=3, middleware=telemetry.middleware), asyncio.Event()
    worker.handler("child")(lambda job: 1 / 0)

    @worker.handler("parent")
    async def parent(job):
        async def wait():
            job.wait_for_jobs("child", [raftqueue.NewJob(type="child", max_attempts=1)], on_failure="run")

        async with asyncio.TaskGroup() as group:
            group.create_task(wait())
        job.then(queue, type="follow-up", unique="follow-up")

    @worker.handler("follow-up")
    async def follow_up(job):
        started.set()
        await asyncio.Event().wait()

    async def main():
        with telemetry.tracer.start_as_current_span("startup"):
            async with serving(worker) as client:
                await client.enqueue(queue, type="parent")
                await asyncio.wait_for(started.wait(), PATIENCE_SECONDS)
                job = await client.cancel_job((await client.find_job(queue, "follow-up")).id)
                assert await outcome(client, job.id) == "cancelled"

    asyncio.run(main())
    waiting, child, resumed, cancelled = spans = telemetry.spans(SpanKind.CONSUMER)
    assert waiting.parent is None
    assert (child.parent.span_id, cancelled.parent.span_id) == (waiting.context.span_id, resumed.context.span_id)
    assert [span for span in spans if span.events or not span.status.is_ok] == [child]
    assert (child.attributes["error.type"], child.events[0].name) == ("ZeroDivisionError", "exception")
    assert telemetry.spans(SpanKind.PRODUCER) == []
    durations = telemetry.points("messaging.process.duration")
    assert {point.attributes.get("error.type"): point.count for point in durations} == {None: 3, "_OTHER": 1}
    assert {(point.explicit_bounds[0], point.explicit_bounds[-1]) for point in durations} == {(0.005, 3600)}


def test_sentry_gets_one_event_for_each_failure_with_only_its_own_breadcrumbs(queue):
    events, both_started = [], asyncio.Barrier(2)

    class Capture(Transport):
        def capture_envelope(self, envelope):
            events.extend(filter(None, [envelope.get_event()]))

    sentry_sdk.init("http://key@127.0.0.1:1/1", transport=Capture, auto_enabling_integrations=False)
    worker = raftqueue.Worker(queue, middleware=[example("sentry_sdk")["SentryMiddleware"]()])
    worker.handler("date")(lambda job: object())
    worker.handler("wait")(lambda job: len(job.wait_for_jobs("child", [raftqueue.NewJob(type="log")])))
    worker.handler("log")(lambda job: logging.warning("Unrelated"))

    @worker.handler("thread")
    def thread(job):
        logging.warning("Working on %s", job.id)
        raise KeyError(job.id)

    @worker.handler("coroutine")
    async def coroutine(job):
        logging.warning("Working on %s", job.id)
        await both_started.wait()
        raise KeyError(job.id)

    @worker.batch_handler("batch", max_size=2, max_wait=PATIENCE_SECONDS)
    def batch(jobs):
        raise OSError("The database is down.")

    async def main():
        logging.warning("Starting")
        async with serving(worker) as client:
            assert await outcome(client, (await client.enqueue(queue, type="wait")).id) == 1
            attempts = [("thread", 2), ("coroutine", 1), ("coroutine", 1), ("date", 9), ("batch", 1), ("batch", 1)]
            new_jobs = [raftqueue.NewJob(type=name, max_attempts=count, retry=AT_ONCE) for name, count in attempts]
            ids = [job.id for job in await client.enqueue_many(queue, new_jobs)]
            assert {await outcome(client, job_id) for job_id in ids} == {"dead"}
            return ids

    retried, first, second, invalid, *batched = asyncio.run(main())

    def summary(event):
        job, breadcrumbs = event["contexts"].get("job", {}), [crumb["message"] for crumb in event["breadcrumbs"]["values"]]
        return job.get("id", ""), job.get("attempt", 0), event["exception"]["values"][-1]["type"], breadcrumbs

    attempts = [(retried, 1), (retried, 2), (first, 1), (second, 1)]
    expected = [(job_id, attempt, "KeyError", [f"Working on {job_id}"]) for job_id, attempt in attempts]
    expected += [(invalid, 1, "PermanentError", []), *((job_id, 1, "OSError", []) for job_id in batched)]
    assert sorted(map(summary, events)) == sorted(expected)


def test_the_other_examples_of_the_guide(queue):
    assert isinstance(example("raftqueue.otel")["worker"], raftqueue.Worker)
    names = example("TenantMiddleware")
    tenant, middleware = names["tenant"], [names["TenantMiddleware"]()]
    worker = raftqueue.Worker(queue, middleware=middleware)
    worker.handler()(lambda job: tenant.get())

    async def main():
        async with serving(worker, middleware) as client:
            tenant.set("acme")
            return await outcome(client, (await client.enqueue(queue)).id)

    assert asyncio.run(main()) == "acme"
