"""The synchronous client. It runs the coroutines of `AsyncClient` with transports that block instead of suspending.

It must never start an event loop. Under gevent, all greenlets would see that loop as their own, and Django would reject queries.
"""

import functools
import os
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterator, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar, Unpack, overload

from ._blocking import run_blocking
from ._client import AsyncClient
from ._middleware.middleware import Middleware
from ._models import EnqueuedJob
from ._options import Duration, JobOptions
from ._sessions import BlockingSessions, Sessions
from ._tasks.enqueued_task import EnqueuedTask
from ._tasks.task_call import TaskCall
from ._transport import Cluster

_P = ParamSpec("_P")
_T = TypeVar("_T")


def _blocking(method: Callable[Concatenate[AsyncClient, _P], Coroutine[Any, Any, _T]]) -> Callable[Concatenate["Client", _P], _T]:
    def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        return run_blocking(method(self._client, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


def _iterating(
    method: Callable[Concatenate[AsyncClient, _P], AsyncIterator[_T]],
) -> Callable[Concatenate["Client", _P], Iterator[_T]]:
    async def take(item: Awaitable[_T]) -> list[_T]:
        try:
            return [await item]
        except StopAsyncIteration:
            return []

    def iterate(items: AsyncIterator[_T]) -> Iterator[_T]:
        # Through these hooks, an event loop on the caller's thread would adopt the generator, and end it at its own shutdown.
        hooks = sys.get_asyncgen_hooks()
        try:
            sys.set_asyncgen_hooks(None, None)
            item = anext(items)
        finally:
            sys.set_asyncgen_hooks(*hooks)
        while taken := run_blocking(take(item)):
            yield from taken
            item = anext(items)

    def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> Iterator[_T]:
        return iterate(method(self._client, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


class _BlockingClient(AsyncClient):
    def _create_sessions(self, cluster: Cluster, timeout_seconds: float | None, retry_seconds: float) -> Sessions:
        return BlockingSessions(cluster, timeout_seconds, retry_seconds)


class Client:
    """A blocking client with the same arguments, methods and errors as `AsyncClient`.

    Each call sends its own request on the calling thread. Share one instance between threads or greenlets, so that they reuse
    its connections. It can be created and used before a fork. Closing the client is optional.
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
        self._client = _BlockingClient(
            servers, token=token, ca_file=ca_file, request_timeout=request_timeout, retry_for=retry_for, middleware=middleware
        )

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the idle connections now, and the others when their calls end. A later call opens new ones."""
        run_blocking(self._client.aclose())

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
        enqueue: Callable[..., Coroutine[Any, Any, EnqueuedJob]] = self._client.enqueue
        return run_blocking(enqueue(queue, payload, idempotency_key=idempotency_key, wait_if_full=wait_if_full, **options))

    @overload
    def wait_for_result(self, job_id: EnqueuedTask[_T], timeout: Duration | None = None) -> _T: ...

    @overload
    def wait_for_result(self, job_id: str | EnqueuedJob, timeout: Duration | None = None) -> Any: ...

    def wait_for_result(self, job_id: str | EnqueuedJob, timeout: Duration | None = None) -> Any:
        """Waits until a job has succeeded, and returns its result. See `AsyncClient.wait_for_result`."""
        return run_blocking(self._client.wait_for_result(job_id, timeout))

    enqueue_many = _blocking(AsyncClient.enqueue_many)
    get_job = _blocking(AsyncClient.get_job)
    find_job = _blocking(AsyncClient.find_job)
    complete_job = _blocking(AsyncClient.complete_job)
    send = _blocking(AsyncClient.send)
    send_by_unique_key = _blocking(AsyncClient.send_by_unique_key)
    cancel_tree = _blocking(AsyncClient.cancel_tree)
    clear_resume_state = _blocking(AsyncClient.clear_resume_state)
    get_job_log = _blocking(AsyncClient.get_job_log)
    cancel_job = _blocking(AsyncClient.cancel_job)
    put_schedule = _blocking(AsyncClient.put_schedule)
    update_schedule = _blocking(AsyncClient.update_schedule)
    get_schedule = _blocking(AsyncClient.get_schedule)
    list_schedules = _iterating(AsyncClient.list_schedules)
    pause_schedule = _blocking(AsyncClient.pause_schedule)
    resume_schedule = _blocking(AsyncClient.resume_schedule)
    run_schedule = _blocking(AsyncClient.run_schedule)
    backfill_schedule = _blocking(AsyncClient.backfill_schedule)
    delete_schedule = _blocking(AsyncClient.delete_schedule)
    list_jobs = _iterating(AsyncClient.list_jobs)
    count_jobs = _blocking(AsyncClient.count_jobs)
    change_jobs = _blocking(AsyncClient.change_jobs)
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
