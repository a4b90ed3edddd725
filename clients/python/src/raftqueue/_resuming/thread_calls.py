"""Finds the functions that a step's body has passed to an executor, which keep running when the body is cancelled."""

import asyncio
import contextlib
import contextvars
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from typing import Any

_trackers: contextvars.ContextVar[tuple[set[Future[Any]], ...]] = contextvars.ContextVar("raftqueue_thread_calls", default=())


@contextlib.contextmanager
def track_thread_calls(*, is_enabled: bool) -> Iterator[set[Future[Any]]]:
    """Yields the unfinished executor calls of the block and its tasks. Other threads change the set."""
    calls: set[Future[Any]] = set()
    if not is_enabled:
        yield calls
        return
    # asyncio has no hook for these calls, and does not expose the default executor of an application's loop.
    loop = asyncio.get_running_loop()
    if not isinstance(loop.run_in_executor, _TrackedRunInExecutor):
        vars(loop)["run_in_executor"] = _TrackedRunInExecutor(loop.run_in_executor)
    token = _trackers.set((*_trackers.get(), calls))
    try:
        yield calls
    finally:
        _trackers.reset(token)


class _TrackedRunInExecutor:
    def __init__(self, original: Callable[..., asyncio.Future[Any]]) -> None:
        self._original = original

    def __call__(self, executor: Executor | None, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:
        if not (trackers := _trackers.get()):
            return self._original(executor, func, *args)
        if executor is None:
            ended, result = self._run_in_default_executor(func, *args)
        else:  # The function is not wrapped, because a process pool must pickle it.
            ended = executor.submit(func, *args)
            result = asyncio.wrap_future(ended)
        for calls in trackers:
            calls.add(ended)
            ended.add_done_callback(calls.discard)
        return result

    def _run_in_default_executor(self, function: Callable[..., Any], *args: Any) -> tuple[Future[Any], asyncio.Future[Any]]:
        ended: Future[None] = Future()

        def call() -> Any:
            if not ended.set_running_or_notify_cancel():
                return None
            try:
                return function(*args)
            finally:
                ended.set_result(None)

        result = self._original(None, call)
        result.add_done_callback(lambda _: ended.cancel())  # This has no effect once the function has started.
        return ended, result
