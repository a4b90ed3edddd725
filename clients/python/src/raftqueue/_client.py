"""The asyncio client. The synchronous client runs the same code without an event loop, so only sessions may use one."""

import json
import math
import os
import time
from collections.abc import AsyncGenerator, Iterable, Mapping, Sequence
from typing import Any, Literal, TypeVar, Unpack, overload
from urllib.parse import quote

from ._errors import AccessDeniedError, JobCancelledError, JobDeadError, RequestFailedError, ResultTimeoutError
from ._management.client import Management
from ._management.events import JobEvent
from ._management.schedules import Schedules
from ._middleware.enqueuing import sending
from ._middleware.middleware import Middleware, checked
from ._models import EnqueuedJob, Job, JobLog, Json, job_fields, parse_enqueued, parse_log
from ._options import Duration, JobOptions, NewJob, encode, encode_list, replacement_json, seconds, without_none
from ._sessions import Session, Sessions
from ._tasks.enqueued_task import EnqueuedTask
from ._tasks.task_call import TaskCall, resolve, typed
from ._transport import Cluster, Transport, new_key, path_of

_T = TypeVar("_T")

_RESULT_POLL_SECONDS = 10.0  # Below the default timeouts of common proxies.
_OUTAGE_PAUSE_SECONDS = 0.25


class AsyncClient(Management, Schedules):
    """A client for asyncio. Share one instance, so that concurrent enqueues are batched.

    Every method raises `RequestFailedError` if nothing was applied, and `OutcomeUnknownError` if something may have been.

    Args:
        servers: The URLs of the nodes, as a list or separated by commas. The default is `RAFTQUEUE_SERVER`, or else
            `http://127.0.0.1:8001`.
        token: The access token. The default is `RAFTQUEUE_TOKEN`, or the content of the file `RAFTQUEUE_TOKEN_FILE`.
        ca_file: A PEM file with the certificate authorities to trust instead of the system's. The default is
            `RAFTQUEUE_CA`.
        request_timeout: How long to wait for one node's response. By default 15 seconds, and longer while requests are slow.
        retry_for: How long to retry after a request's first failure. Every node is tried at least once.
        middleware: Runs around each call of `enqueue` and `enqueue_many`.
    """

    def __init__(
        self,
        servers: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        request_timeout: Duration | None = None,
        retry_for: Duration = 5,
        middleware: Sequence[Middleware] = (),
    ) -> None:
        self._middleware = checked(middleware)
        cluster = Cluster(servers, token, ca_file)
        timeout_seconds = None if request_timeout is None else seconds(request_timeout)
        retry_seconds = seconds(retry_for)
        if (timeout_seconds is not None and timeout_seconds <= 0) or retry_seconds < 0:
            raise ValueError("request_timeout must be positive, and retry_for must not be negative.")
        self._sessions = self._create_sessions(cluster, timeout_seconds, retry_seconds)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Waits for the batches in flight and closes the connections. A later call opens new ones."""
        await self._sessions.close_current()

    @overload
    async def enqueue(
        self,
        queue: str,
        payload: Any = None,
        *,
        idempotency_key: str | None = None,
        wait_if_full: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueuedJob: ...

    @overload
    async def enqueue(
        self,
        queue: TaskCall[_T],
        *,
        idempotency_key: str | None = None,
        wait_if_full: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueuedTask[_T]: ...

    async def enqueue(
        self,
        queue: str | TaskCall[Any],
        payload: Any = None,
        *,
        idempotency_key: str | None = None,
        wait_if_full: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueuedJob:
        """Enqueues a job, and returns when a majority of the nodes has stored it.

        Args:
            queue: The queue, which is created if it does not exist. The result of `Task.bind` replaces the queue and the payload.
            payload: A JSON value whose dictionaries have string keys, or `bytes`.
            idempotency_key: Repeating the call with the same key and arguments, from any process, returns the first result.
                The cluster retains the key for an hour by default, or five minutes when it is busy.
            wait_if_full: How long to wait for room in a queue with `onFull: wait`. The default is 10 seconds.
            options: See `JobOptions`.
        """
        name, job = resolve(queue, payload, options)
        if not self._middleware:
            return typed(queue, await self._send_job(name, job, idempotency_key, wait_if_full))
        with sending(self._middleware, name, [job], idempotency_key) as call:
            call.results = [await self._send_job(name, job, idempotency_key, wait_if_full, call.trace_parent)]
        return typed(queue, call.results[0])

    async def enqueue_many(
        self, queue: str, jobs: Iterable[NewJob], *, idempotency_key: str | None = None, wait_if_full: Duration | None = None
    ) -> list[EnqueuedJob]:
        """Enqueues all of the jobs or none, and returns their results in order. The limits are 1,000 jobs and 8 MiB."""
        jobs = list(jobs)
        encoded = [job._encoded_for(queue) for job in jobs]
        if not encoded or not self._middleware:
            return list(map(typed, jobs, await self._send_jobs(queue, encoded, idempotency_key, wait_if_full)))
        decoded = [json.loads(job) for job in encoded]
        with sending(self._middleware, queue, decoded, idempotency_key) as call:
            encoded = [encode(job) for job in decoded]
            call.results = await self._send_jobs(queue, encoded, idempotency_key, wait_if_full, call.trace_parent)
        return list(map(typed, jobs, call.results))

    async def get_job(self, job_id: str) -> Job:
        """Returns a job. Raises `NotFoundError` if it does not exist or is no longer retained."""
        return Job(**job_fields(await self._request("GET", path_of("jobs", job_id))))

    async def find_job(self, queue: str, unique_key: str) -> Job | None:
        """Returns the newest job of a queue that has this unique key, whatever its state, or None."""
        async for data in self._list("jobs", job_fields, queue=queue, uniqueKey=unique_key, order="newest", limit=1):
            return Job(**data)
        return None

    async def complete_job(self, job_id: str, result: Any = None, *, error: str | None = None) -> Job:
        """Ends the wait of an external job. It succeeds with the JSON value `result`, or is dead if `error` is given.

        Repeating the call is safe. It fails with the code `wrong_state` if the job is not external or has ended differently.
        """
        if result is not None and error is not None:
            raise TypeError("Pass either result or error.")
        body = encode(without_none({"result": result, "error": error}))
        return Job(**job_fields(await self._request("POST", path_of("jobs", job_id) + "/complete", body)))

    async def clear_resume_state(
        self, job_id: str, *, payload: Any = ..., messages: Literal["keep", "delete"] | None = None
    ) -> Job:
        """Makes the next run of a job start from the beginning. Fails with the code `wrong_state` if the job is running.

        Args:
            payload: Replaces the job's payload in the same request. It does not pass through middleware.
            messages: Required with a different payload if the job has messages. With "keep", its handler receives them again.
        """
        change = {"resumeState": None, **without_none({"messages": messages})}
        if payload is not ...:
            change |= replacement_json(payload)
        return Job(**job_fields(await self._request("PATCH", path_of("jobs", job_id), encode(change))))

    async def get_job_log(self, job_id: str) -> JobLog:
        """Returns what the job's attempts have logged."""
        return parse_log(await self._request("GET", path_of("jobs", job_id) + "/logs"))

    async def cancel_job(self, job_id: str, *, force: bool = False) -> Job:
        """Cancels a job. A running job stays `leased`, with `cancel_requested`, until its handler stops.

        With `force`, a running job is cancelled immediately, which frees its permits, its group and its unique key.

        Fails with the code `wrong_state` if the job has already succeeded, or is dead and does not hold its group.
        """
        path = path_of("jobs", job_id) + ("?force=true" if force else "")
        return Job(**job_fields(await self._request("DELETE", path)))

    @overload
    async def wait_for_result(self, job_id: EnqueuedTask[_T], timeout: Duration | None = None) -> _T: ...

    @overload
    async def wait_for_result(self, job_id: str | EnqueuedJob, timeout: Duration | None = None) -> Any: ...

    async def wait_for_result(self, job_id: str | EnqueuedJob, timeout: Duration | None = None) -> Any:
        """Waits until a job has succeeded, and returns its result. Without `timeout`, there is no time limit.

        It also takes what an enqueue returned. Given an `EnqueuedTask`, it converts the result as `Task.parse_result` does.

        Raises:
            JobDeadError: The job failed permanently. It may have moved to a dead letter queue.
            JobCancelledError: The job was cancelled.
            ResultTimeoutError: The job had not finished when the timeout elapsed.
            RequestFailedError: The request was rejected, or an outage lasted until the timeout.
        """
        if isinstance(job_id, EnqueuedTask):
            return job_id._parse_result(await self.wait_for_result(job_id.id, timeout))
        if isinstance(job_id, EnqueuedJob):
            job_id = job_id.id
        deadline = math.inf if timeout is None else time.monotonic() + seconds(timeout)
        while True:
            wait_seconds = min(max(0, deadline - time.monotonic()), _RESULT_POLL_SECONDS)
            path = f"{path_of('jobs', job_id)}?waitMs={math.ceil(wait_seconds * 1000)}"
            try:
                job = Job(**job_fields(await self._session().transport.request("GET", path, wait_seconds=wait_seconds)))
            except RequestFailedError as error:
                if 0 < error.status < 500 or error.status == 501 or time.monotonic() + _OUTAGE_PAUSE_SECONDS >= deadline:
                    raise
                await self._pause(_OUTAGE_PAUSE_SECONDS)
                continue
            if job.state in ("succeeded", "dead", "cancelled"):
                return _result_of(job)
            if time.monotonic() >= deadline:
                raise ResultTimeoutError(f"Job {job_id} is still {job.state}.", job_id=job_id)

    def watch(self, queue: str | None = None, *, after: str | None = None) -> AsyncGenerator[JobEvent, None]:
        """Iterates over the state changes in one queue or in all, from the first iteration or after the event with this id.

        If a node fails, the stream resumes on another. It raises `RequestFailedError` if none responds within `retry_for`.
        """
        return self._sessions.new_event_transport().events(queue, after)

    async def _send_job(
        self, queue: str, job: Json, key: str | None, wait_if_full: Duration | None, trace_parent: str | None = None
    ) -> EnqueuedJob:
        session, path = self._session(), path_of("queues", queue)
        # In a shared request, a reference could link the jobs of unrelated callers.
        uses_refs = "ref" in job or any(name.startswith("#") for name in job.get("dependsOn", ()))
        if key is None and wait_if_full is None and not uses_refs:
            return parse_enqueued(await session.enqueue_batched(path, encode(job)))
        wait_seconds = None if wait_if_full is None else seconds(wait_if_full)
        return parse_enqueued(await session.enqueue(path, encode(job), key, wait_seconds, trace_parent))

    async def _send_jobs(
        self, queue: str, jobs: list[bytes], key: str | None, wait_if_full: Duration | None, trace_parent: str | None = None
    ) -> list[EnqueuedJob]:
        if not jobs:
            return []
        wait_seconds = None if wait_if_full is None else seconds(wait_if_full)
        body = encode_list("jobs", jobs)
        reply = await self._session().enqueue(path_of("queues", queue), body, key, wait_seconds, trace_parent)
        return [parse_enqueued(job) for job in reply["jobs"]]

    async def _request(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        *,
        key: str | None = None,
        condition: Mapping[str, str] | None = None,
    ) -> Json:
        # Without a key, the retry of a conditional write would fail because of its own first attempt.
        if key is None and (condition or method in ("POST", "PATCH")):
            key = new_key()
        return await self._session().transport.request(method, path, body, key=key, condition=condition)

    async def _pause(self, seconds: float) -> None:
        await self._session().transport.pause(seconds)

    def _session(self) -> Session:
        return self._sessions.current()

    def _create_sessions(self, cluster: Cluster, timeout_seconds: float | None, retry_seconds: float) -> Sessions:
        # The constructor imports aiohttp. The first request would stall its event loop, and an import on another thread could
        # be interrupted by a fork, whose child then has a module that stays locked.
        from ._aio.sessions import AsyncSessions

        return AsyncSessions(cluster, timeout_seconds, retry_seconds)


async def read_pages(transport: Transport, path: str, name: str) -> list[Json]:
    page = await transport.request("GET", f"{path}?limit=1000")
    items: list[Json] = page[name]
    while "next" in page:
        page = await transport.request("GET", f"{path}?limit=1000&cursor={quote(page['next'])}")
        items += page[name]
    return items


def _result_of(job: Job) -> Any:
    # A job that moves to a dead letter queue leaves a cancelled original, which keeps the reason for its death.
    moved_to = job.raw.get("movedTo")
    if job.state == "dead" or (job.state == "cancelled" and moved_to and job.reason):
        raise JobDeadError(f"Job {job.id} is dead: {job.error or job.reason}", job)
    if job.state == "cancelled":
        what = f"was moved to the queue {moved_to['queue']} as job {moved_to['id']}" if moved_to else "was cancelled"
        raise JobCancelledError(f"Job {job.id} {what}.", job)
    if job.raw.get("payloadHidden"):
        raise AccessDeniedError(f"Job {job.id} succeeded, but the token may not read results.", code="forbidden", job_id=job.id)
    return job.result
