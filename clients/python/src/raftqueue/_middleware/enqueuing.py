"""Passes new jobs through middleware."""

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from typing import Protocol

from .._models import EnqueuedJob, Json
from .outgoing_job import OutgoingJob


class EnqueueMiddleware(Protocol):
    """The half of `Middleware` that does not depend on `RunningJob`, which enqueues jobs itself."""

    def enqueue(self, queue: str, jobs: Sequence[OutgoingJob], /) -> AbstractContextManager[object]: ...


@contextmanager
def enqueuing(
    middleware: Sequence[EnqueueMiddleware], queue: str, jobs: Sequence[Json], *, deferred: bool = False
) -> Iterator[list[OutgoingJob]]:
    """Enters the middleware, and applies its changes to `jobs`."""
    outgoing = [
        OutgoingJob(
            job.get("type"),
            dict(job.get("headers", ())),
            deferred,
            unique_key=job.get("unique", {}).get("key"),
            group=job.get("group"),
        )
        for job in jobs
    ]
    with ExitStack() as stack:
        for each in middleware:
            stack.enter_context(each.enqueue(queue, outgoing))
        for job, changed in zip(jobs, outgoing, strict=True):
            if changed.headers or "headers" in job:
                job["headers"] = dict(changed.headers)
            if changed.unique_key is None:
                job.pop("unique", None)
            else:
                job["unique"] = job.get("unique", {}) | {"key": changed.unique_key}
            if changed.group is None:
                job.pop("group", None)
            else:
                job["group"] = changed.group
        yield outgoing
        return
    raise RuntimeError("A middleware suppressed the exception of an enqueue, so the call has no result.")


def defer(middleware: Sequence[EnqueueMiddleware], queue: str, job: Json) -> None:
    """Lets the middleware change a job that is enqueued later."""
    with enqueuing(middleware, queue, [job], deferred=True):
        pass


@dataclass
class Sending:
    """One enqueue call. The client sends `trace_parent` as a request header, and sets `results`."""

    trace_parent: str | None
    results: list[EnqueuedJob] = field(default_factory=list)


@contextmanager
def sending(
    middleware: Sequence[EnqueueMiddleware], queue: str, jobs: Sequence[Json], idempotency_key: str | None
) -> Iterator[Sending]:
    """Enters the middleware around a client's call."""
    traced_by_caller = ["traceparent" in job.get("headers", ()) for job in jobs]
    with enqueuing(middleware, queue, jobs) as outgoing:
        trace_parent = None if idempotency_key is None else _detach_trace(jobs, traced_by_caller)
        call = Sending(trace_parent)
        yield call
        for job, result in zip(outgoing, call.results, strict=True):
            job.id = result.id


def _detach_trace(jobs: Sequence[Json], traced_by_caller: Sequence[bool]) -> str | None:
    """Removes the trace context that middleware has added, and returns its `traceparent`.

    A call with an idempotency key must have the same body when it is repeated from another span. The cluster copies the
    request's `traceparent` header to the jobs instead.
    """
    trace_parent = None
    for job, is_traced in zip(jobs, traced_by_caller, strict=True):
        if not is_traced and "traceparent" in (headers := job.get("headers", {})):
            trace_parent = headers.pop("traceparent")
            headers.pop("tracestate", None)
            if not headers:
                del job["headers"]
    return trace_parent
