"""One trace runs from a FastAPI request through a TypeScript handler to its .NET follow-up job."""

import asyncio
import json
import shutil
import subprocess
import uuid
from pathlib import Path

import fastapi
import httpx
import pytest
from opentelemetry import propagate
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import SpanKind, format_span_id, format_trace_id

import raftqueue
from raftqueue.otel import OpenTelemetryMiddleware

ROOT = Path(__file__).parents[3]
PROGRAMS = Path(__file__).parent / "tracing"
PATIENCE_SECONDS = 120
REQUESTS = 8


@pytest.fixture
def workers(tmp_path):
    versions = json.loads((ROOT / "tests/integration/node-apps/package.json").read_text(encoding="utf-8"))["dependencies"]
    libraries = [f"{name}@{versions[name]}" for name in ("@opentelemetry/api", "@opentelemetry/sdk-trace-node")]
    subprocess.run(["npm", "install", "--prefix", tmp_path, "--prefer-offline", "--ignore-scripts", *libraries], check=True)
    subprocess.run([ROOT / "tests/scripts/typescript-client.sh", tmp_path], check=True)
    subprocess.run(["dotnet", "build", PROGRAMS, "-c", "Release", "-o", tmp_path / "dotnet"], check=True)
    with (
        subprocess.Popen(["node", shutil.copy(PROGRAMS / "worker.mjs", tmp_path), str(REQUESTS)]) as typescript,
        subprocess.Popen(["dotnet", tmp_path / "dotnet/RaftQueue.TracedWorker.dll"]) as dotnet,
    ):
        yield
        typescript.kill()
        dotnet.kill()


def create_app(client, tracer):
    app, all_have_arrived = fastapi.FastAPI(), asyncio.Barrier(REQUESTS)

    @app.post("/orders/{order}")
    async def place_order(order: int, request: fastapi.Request) -> str:
        with tracer.start_as_current_span("POST /orders", propagate.extract(request.headers), SpanKind.SERVER):
            await all_have_arrived.wait()  # Concurrent enqueues share a request to the node.
            return (await client.enqueue("traced-orders", {"order": order}, type="pack")).id

    return app


async def place_orders(provider, traces):
    async with raftqueue.AsyncClient(middleware=[OpenTelemetryMiddleware(tracer_provider=provider)]) as client:
        transport = httpx.ASGITransport(create_app(client, provider.get_tracer("shop")))
        async with httpx.AsyncClient(transport=transport, base_url="http://shop") as browser:
            responses = await asyncio.gather(
                *(
                    browser.post(
                        f"/orders/{order}", headers={"traceparent": f"00-{trace}-{'1' * 16}-01", "tracestate": f"o={order}"}
                    )
                    for order, trace in enumerate(traces)
                )
            )
    return [response.raise_for_status().json() for response in responses]


def test_each_concurrent_request_keeps_its_trace_through_three_languages(workers):
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    traces = [uuid.uuid4().hex for _ in range(REQUESTS)]
    job_ids = asyncio.run(place_orders(provider, traces))
    spans = {(format_trace_id(span.context.trace_id), span.name): span for span in exporter.get_finished_spans()}

    client = raftqueue.Client()
    for order, (trace, job_id) in enumerate(zip(traces, job_ids, strict=True)):
        request, send = spans[trace, "POST /orders"], spans[trace, "send traced-orders"]
        assert (send.parent.span_id, send.attributes["messaging.message.id"]) == (request.context.span_id, job_id)

        pack = client.wait_for_result(job_id, PATIENCE_SECONDS)
        pack_span_id = pack.pop("id")
        assert pack == {"name": "process traced-orders", "trace": trace, "parent": format_span_id(send.context.span_id)}

        [parcel] = [job for job in client.list_jobs("traced-parcels") if job.parent == job_id]
        ship = client.wait_for_result(parcel.id, PATIENCE_SECONDS)
        assert ship == {"name": "process traced-parcels", "trace": trace, "parent": pack_span_id, "state": f"o={order}"}
