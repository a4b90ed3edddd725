"""Detects a missing `await`. Unlike a task in .NET or a promise, a coroutine does nothing until it is awaited."""

import asyncio
import contextlib
import inspect
from collections.abc import Coroutine
from typing import Any, NamedTuple

from .state import StateError


class _Created(NamedTuple):
    coroutine: Coroutine[Any, Any, Any]
    text: str
    tick: int


class UnstartedCalls:
    """The coroutines that the job's methods have returned in one scope. The caller holds the run's lock."""

    def __init__(self) -> None:
        self._calls: list[_Created] = []

    def add(self, coroutine: Coroutine[Any, Any, Any], text: str, tick: int) -> None:
        self._calls.append(_Created(coroutine, text, tick))

    def clear(self) -> None:
        self._calls.clear()

    def find(self, since: int = 0) -> str | None:
        """Returns a call after a tick whose coroutine has not been started, closed or cancelled."""
        self._calls = [call for call in self._calls if inspect.getcoroutinestate(call.coroutine) == inspect.CORO_CREATED]
        if calls := [call for call in self._calls if call.tick > since]:
            with contextlib.suppress(RuntimeError):  # A thread without an event loop has no tasks.
                cancelled = {task.get_coro() for task in asyncio.all_tasks() if task.cancelling()}
                calls = [call for call in calls if call.coroutine not in cancelled]
        return calls[0].text if calls else None

    def require_none(self, event: str, since: int = 0) -> None:
        if text := self.find(since):
            raise StateError(
                f"The call {text} was never awaited, so it had not run when {event}. Await it, and retry the job. "
                "A plain `def` function needs the method without _async. To skip a call on purpose, close() its coroutine."
            )
