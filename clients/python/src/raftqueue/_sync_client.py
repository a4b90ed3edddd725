"""The synchronous client."""

import asyncio
import functools
import os
from collections.abc import Callable, Coroutine, Iterable, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar

from ._client import AsyncClient
from ._models import EnqueuedJob
from ._options import Duration, NewJob
from ._threads import background_loop
from ._transport import DEFAULT_TIMEOUT_SECONDS

_P = ParamSpec("_P")
_T = TypeVar("_T")


def _run(call: Coroutine[Any, Any, _T]) -> _T:
    future = asyncio.run_coroutine_threadsafe(call, background_loop())
    try:
        return future.result()
    finally:
        future.cancel()  # Ends the call if the wait was interrupted, for example by KeyboardInterrupt.


def _blocking(method: Callable[Concatenate[AsyncClient, _P], Coroutine[Any, Any, _T]]) -> Callable[Concatenate["Client", _P], _T]:
    def call(self: "Client", /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        # A lazy collection, such as a Django query set, may block or use thread-local state, so the caller's thread reads it.
        for name in ("tags", "limits", "depends_on"):
            if isinstance(values := kwargs.get(name), Iterable) and not isinstance(values, str):
                kwargs[name] = list(values)
        return _run(method(self._client, *args, **kwargs))

    functools.update_wrapper(call, method)
    return call


class Client:
    """A blocking client with the same arguments, methods and errors as `AsyncClient`.

    Share one instance between threads, so that their enqueues are batched. It can be created and used before a fork. The
    requests run on a daemon thread, so closing the client is optional.
    """

    def __init__(
        self,
        servers: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        request_timeout: Duration = DEFAULT_TIMEOUT_SECONDS,
        retry_for: Duration = 5,
    ) -> None:
        self._client = AsyncClient(servers, token=token, ca_file=ca_file, request_timeout=request_timeout, retry_for=retry_for)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def enqueue_many(
        self, queue: str, jobs: Iterable[NewJob], *, idempotency_key: str | None = None, wait_if_full: Duration | None = None
    ) -> list[EnqueuedJob]:
        """Enqueues all of the jobs or none, and returns their results in order. The limits are 1,000 jobs and 8 MiB."""
        # A generator may block or use thread-local state, such as a database cursor, so it runs on the caller's thread.
        return _run(self._client.enqueue_many(queue, list(jobs), idempotency_key=idempotency_key, wait_if_full=wait_if_full))

    close = _blocking(AsyncClient.aclose)
    enqueue = _blocking(AsyncClient.enqueue)
    get_job = _blocking(AsyncClient.get_job)
    get_job_log = _blocking(AsyncClient.get_job_log)
    cancel_job = _blocking(AsyncClient.cancel_job)
    wait_for_result = _blocking(AsyncClient.wait_for_result)
    put_schedule = _blocking(AsyncClient.put_schedule)
    get_schedule = _blocking(AsyncClient.get_schedule)
    list_schedules = _blocking(AsyncClient.list_schedules)
    pause_schedule = _blocking(AsyncClient.pause_schedule)
    resume_schedule = _blocking(AsyncClient.resume_schedule)
    run_schedule = _blocking(AsyncClient.run_schedule)
    delete_schedule = _blocking(AsyncClient.delete_schedule)
