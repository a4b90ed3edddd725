"""Calls a handler on the event loop or in a thread."""

import asyncio
import contextlib
import contextvars
import inspect
import threading
import time
from collections.abc import Callable
from typing import Any

from ._threads import DaemonExecutor

Ending = tuple[Any, BaseException | None]
"""What a handler returned, and what it raised."""


def batch_entries(ending: Ending, count: int) -> list[Any]:
    """Returns a new list with the exception or the return value of each job of a call."""
    value, error = ending
    if error is None and value is not None and not (isinstance(value, list) and len(value) == count):
        actual = f"{len(value)} entries" if isinstance(value, list) else f"a value of type {type(value).__name__}"
        error = ValueError(f"The batch handler must return None or a list of {count} entries, but returned {actual}.")
    return [error] * count if error is not None or value is None else list(value)


def call_ending(function: Callable[..., Any], *arguments: object) -> Ending:
    try:
        return function(*arguments), None
    except BaseException as error:
        return None, error


async def await_ending(function: Callable[..., Any], *arguments: object) -> Ending:
    try:
        value = function(*arguments)
        return await value if inspect.isawaitable(value) else value, None
    except BaseException as error:
        return None, error


def unwrap(ending: Ending) -> Any:
    value, error = ending
    if error is not None:
        raise error
    return value


class Invoker:
    """Starts the handlers of one worker. `context` has the context variables that each of them inherits."""

    def __init__(self, max_threads: int) -> None:
        self.loop = asyncio.get_running_loop()
        # Startup code may have stored a connection in a context variable, which concurrent handlers must not share.
        self.context = contextvars.Context()
        self.threads = DaemonExecutor(max_threads)


class Invocation:
    """One call of a function. `on_ended` is called on the event loop, and never before `start` returns.

    Attributes:
        seconds: How long the function ran, without the time for which it waited for a thread or for the event loop.
    """

    def __init__(self, invoker: Invoker, context: contextvars.Context, on_ended: Callable[[Ending], None]) -> None:
        self.seconds = 0.0
        self._thread_id: int | None = None
        self._invoker = invoker
        self._context = context
        self._on_ended = on_ended
        self._task: asyncio.Task[Ending] | None = None
        self._cancelled = False

    def start(self, function: Callable[[Any], Any], argument: object) -> None:
        if inspect.iscoroutinefunction(function):
            self._start_task(lambda: function(argument))
            return
        try:
            self._invoker.threads.post(lambda: self._run_in_thread(function, argument))
        except RuntimeError as error:  # The process cannot start another thread.
            self._invoker.loop.call_soon(self._on_ended, (None, error), context=self._invoker.context)

    @property
    def is_in_thread(self) -> bool:
        return self._thread_id is not None

    @property
    def runner(self) -> asyncio.Task[Ending] | int | None:
        return self._task or self._thread_id

    def cancel(self) -> None:
        """Cancels a coroutine at its next `await`. A thread cannot be interrupted."""
        self._cancelled = True
        if self._task:  # The delay lets a new task begin, so that its coroutine is not discarded without being awaited.
            self._invoker.loop.call_soon(self._task.cancel)

    def _run_in_thread(self, function: Callable[[Any], Any], argument: object) -> None:
        began_at = time.perf_counter()
        self._thread_id = threading.get_ident()
        ending: Ending
        try:
            ending = self._context.run(function, argument), None
        except BaseException as error:
            ending = None, error
        self._thread_id = None
        self.seconds = time.perf_counter() - began_at
        with contextlib.suppress(RuntimeError):  # The loop is closed if the handler has outlived its worker.
            self._invoker.loop.call_soon_threadsafe(self._on_returned, ending, context=self._invoker.context)

    def _on_returned(self, ending: Ending) -> None:
        value = ending[0]
        if value is None or not inspect.isawaitable(value):
            self._on_ended(ending)
            return
        # A decorator hid that the handler is a coroutine function.
        self._start_task(lambda: value)
        if self._cancelled:
            self.cancel()

    def _start_task(self, start: Callable[[], Any]) -> None:
        self._task = self._invoker.loop.create_task(self._run_on_loop(start), context=self._context)
        self._task.add_done_callback(self._on_task_done, context=self._invoker.context)

    async def _run_on_loop(self, start: Callable[[], Any]) -> Ending:
        began_at = time.perf_counter()
        try:
            return await start(), None
        except BaseException as error:  # SystemExit and a stray CancelledError also fail only this attempt.
            return None, error
        finally:
            self.seconds += time.perf_counter() - began_at

    def _on_task_done(self, task: asyncio.Task[Ending]) -> None:
        self._on_ended((None, asyncio.CancelledError()) if task.cancelled() else task.result())
