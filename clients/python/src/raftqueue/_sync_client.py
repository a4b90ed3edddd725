"""The synchronous client."""

import asyncio
import functools
import json
import os
import threading
from collections.abc import AsyncIterator, Callable, Coroutine, Iterable, Iterator, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar, Unpack, overload

from ._blocking import run_blocking
from ._client import AsyncClient, Session
from ._middleware.enqueuing import sending
from ._middleware.middleware import Middleware, checked
from ._models import EnqueuedJob, Json
from ._options import Duration, JobOptions, NewJob, encode
from ._tasks.enqueued_task import EnqueuedTask
from ._tasks.task_call import TaskCall, resolve, typed
from ._threads import background_loop
from ._transport import BlockingTransport

_P = ParamSpec("_P")
_T = TypeVar("_T")


def _run(call: Coroutine[Any, Any, _T]) -> _T:
    future = asyncio.run_coroutine_threadsafe(call, background_loop())
    try:
        return future.result()
    finally:
        future.cancel()  # Ends the call if the wait was interrupted, for example by KeyboardInterrupt.


def _read_collections(options: Any) -> None:
    # A lazy collection, such as a Django query set, may block or use thread-local state, so the caller's thread reads it.
    for name in ("tags", "limits", "depends_on"):
        if name in options and isinstance(values := options[name], Iterable) and not isinstance(values, str):
            options[name] = list(values)


def _blocking(method: Callable[Concatenate[AsyncClient, _P], Coroutine[Any, Any, _T]]) -> Callable[Concatenate["Client", _P], _T]:
    def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        _read_collections(kwargs)
        return _run(method(self._client, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


def _iterating(
    method: Callable[Concatenate[AsyncClient, _P], AsyncIterator[_T]],
) -> Callable[Concatenate["Client", _P], Iterator[_T]]:
    async def take(items: AsyncIterator[_T]) -> list[_T]:
        try:
            return [await anext(items)]
        except StopAsyncIteration:
            return []

    def iterate(items: AsyncIterator[_T]) -> Iterator[_T]:
        while taken := _run(take(items)):
            yield from taken

    def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> Iterator[_T]:
        return iterate(method(self._client, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


class _UnbatchedSession(Session):
    async def enqueue_batched(self, path: str, job: bytes) -> Json:
        return await self.enqueue(path, job, None, None)


class _DirectClient(AsyncClient):
    """Has the settings of `client`, and enqueues without an event loop. A caller must hold `lock`."""

    def __init__(self, client: AsyncClient) -> None:
        self.lock = threading.Lock()
        self.transport = BlockingTransport(
            client._cluster, timeout_seconds=client._timeout_seconds, retry_seconds=client._retry_seconds
        )
        self._only_session = _UnbatchedSession(self.transport)

    def _session(self) -> Session:
        return self._only_session


class Client:
    """A blocking client with the same arguments, methods and errors as `AsyncClient`.

    Share one instance between threads, so that their enqueues are batched. It can be created and used before a fork.
    Closing the client is optional.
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
        self._client = AsyncClient(servers, token=token, ca_file=ca_file, request_timeout=request_timeout, retry_for=retry_for)
        self._direct = _DirectClient(self._client)
        self._background_enqueues: list[None] = []  # Counts the calls in flight without needing a lock.

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Waits for the batches in flight and closes the connections. A later call opens new ones."""
        _run(self._client.aclose())
        if self._direct.lock.acquire(blocking=False):  # A connection that is in use is closed when the client is discarded.
            try:
                run_blocking(self._direct.transport.aclose())
            finally:
                self._direct.lock.release()

    @overload
    def enqueue(
        self,
        queue: str,
        payload: Any = None,
        *,
        idempotency_key: str | None = None,
        wait_if_full: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueuedJob: ...

    @overload
    def enqueue(
        self,
        queue: TaskCall[_T],
        *,
        idempotency_key: str | None = None,
        wait_if_full: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueuedTask[_T]: ...

    def enqueue(
        self,
        queue: str | TaskCall[Any],
        payload: Any = None,
        *,
        idempotency_key: str | None = None,
        wait_if_full: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueuedJob:
        """Enqueues a job, and returns when a majority of the nodes has stored it. See `AsyncClient.enqueue`."""
        name, job = resolve(queue, payload, options)
        if not self._middleware:
            return typed(queue, self._send_job(name, job, idempotency_key, wait_if_full))
        with sending(self._middleware, name, [job], idempotency_key) as call:
            call.results = [self._send_job(name, job, idempotency_key, wait_if_full, call.trace_parent)]
        return typed(queue, call.results[0])

    def _send_job(
        self, queue: str, job: Json, key: str | None, wait_if_full: Duration | None, trace_parent: str | None = None
    ) -> EnqueuedJob:
        # A lone call has nothing to be batched with, so it is sent on this thread.
        if not self._background_enqueues and self._direct.lock.acquire(blocking=False):
            try:
                return run_blocking(self._direct._send_job(queue, job, key, wait_if_full, trace_parent))
            finally:
                self._direct.lock.release()
        self._background_enqueues.append(None)
        try:
            return _run(self._client._send_job(queue, job, key, wait_if_full, trace_parent))
        finally:
            self._background_enqueues.pop()

    def enqueue_many(
        self, queue: str, jobs: Iterable[NewJob], *, idempotency_key: str | None = None, wait_if_full: Duration | None = None
    ) -> list[EnqueuedJob]:
        """Enqueues all of the jobs or none, and returns their results in order. The limits are 1,000 jobs and 8 MiB."""
        # A generator may block or use thread-local state, such as a database cursor, so it runs on the caller's thread.
        jobs = list(jobs)
        encoded = [job._encoded_for(queue) for job in jobs]
        if not encoded or not self._middleware:
            return list(map(typed, jobs, _run(self._client._send_jobs(queue, encoded, idempotency_key, wait_if_full))))
        decoded = [json.loads(job) for job in encoded]
        with sending(self._middleware, queue, decoded, idempotency_key) as call:
            encoded = [encode(job) for job in decoded]
            call.results = _run(self._client._send_jobs(queue, encoded, idempotency_key, wait_if_full, call.trace_parent))
        return list(map(typed, jobs, call.results))

    @overload
    def wait_for_result(self, job_id: EnqueuedTask[_T], timeout: Duration | None = None) -> _T: ...

    @overload
    def wait_for_result(self, job_id: str | EnqueuedJob, timeout: Duration | None = None) -> Any: ...

    def wait_for_result(self, job_id: str | EnqueuedJob, timeout: Duration | None = None) -> Any:
        """Waits until a job has succeeded, and returns its result. See `AsyncClient.wait_for_result`."""
        return _run(self._client.wait_for_result(job_id, timeout))

    get_job = _blocking(AsyncClient.get_job)
    find_job = _blocking(AsyncClient.find_job)
    complete_job = _blocking(AsyncClient.complete_job)
    clear_resume_state = _blocking(AsyncClient.clear_resume_state)
    get_job_log = _blocking(AsyncClient.get_job_log)
    cancel_job = _blocking(AsyncClient.cancel_job)
    put_schedule = _blocking(AsyncClient.put_schedule)
    get_schedule = _blocking(AsyncClient.get_schedule)
    list_schedules = _iterating(AsyncClient.list_schedules)
    pause_schedule = _blocking(AsyncClient.pause_schedule)
    resume_schedule = _blocking(AsyncClient.resume_schedule)
    run_schedule = _blocking(AsyncClient.run_schedule)
    delete_schedule = _blocking(AsyncClient.delete_schedule)
    list_jobs = _iterating(AsyncClient.list_jobs)
    retry_job = _blocking(AsyncClient.retry_job)
    list_queues = _iterating(AsyncClient.list_queues)
    get_queue = _blocking(AsyncClient.get_queue)
    put_queue = _blocking(AsyncClient.put_queue)
    update_queue = _blocking(AsyncClient.update_queue)
    pause_queue = _blocking(AsyncClient.pause_queue)
    resume_queue = _blocking(AsyncClient.resume_queue)
    delete_queue = _blocking(AsyncClient.delete_queue)
    purge_queue = _blocking(AsyncClient.purge_queue)
    redrive_queue = _blocking(AsyncClient.redrive_queue)
    retry_now = _blocking(AsyncClient.retry_now)
    delete_jobs = _blocking(AsyncClient.delete_jobs)
    wait_for_operation = _blocking(AsyncClient.wait_for_operation)
    watch = _iterating(AsyncClient.watch)
    list_limits = _iterating(AsyncClient.list_limits)
    get_limit = _blocking(AsyncClient.get_limit)
    put_limit = _blocking(AsyncClient.put_limit)
    delete_limit = _blocking(AsyncClient.delete_limit)
