"""The state of one run, how the run must end, and its calls to the worker."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import threading
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, NoReturn, Protocol, TypeVar

from .._errors import JobSuspended, PermanentError
from .._models import Json
from .scope import Key, Scope
from .state import State, StateError, parse_state

_T = TypeVar("_T")

_current: contextvars.ContextVar[tuple["RunControl", Scope] | None] = contextvars.ContextVar("raftqueue_scope", default=None)


class Run(Protocol):
    """The worker's side of a run. The coroutines run on `loop`."""

    @property
    def loop(self) -> asyncio.AbstractEventLoop: ...

    @property
    def is_stopping(self) -> bool: ...

    @property
    def is_cancelled(self) -> bool: ...

    async def store_state(self) -> bool:
        """Returns when the cluster has stored or rejected the latest state, or False if the lease is lost."""

    async def enqueue(self, queue: str, job: bytes) -> Json: ...


class RunControl:
    """Records how the run must end, so that a handler cannot change that by catching an exception.

    Attributes:
        lock: Guards this object, the scopes, and all other parts of the run.
        failure: The error with which the attempt fails. It takes precedence over a suspension.
        is_suspended: Whether the job is released, either to wait or because the worker is stopping.
        decided_sequence: The latest version of the state that records why the handler took a branch. It must be stored before
            a step acts on that decision.
        used: The keys that this run has called or skipped.
        running: The bodies of the steps in progress.
    """

    def __init__(self, run: Run, stored: object) -> None:
        self.run = run
        self.lock = threading.RLock()
        self.failure: Exception | None = None
        self.is_suspended = False
        self.state = State({})
        self.decided_sequence = 0
        self.root = Scope()
        self.used: set[str] = set()
        self.running: dict[Key, Scope] = {}
        self.is_closed = False
        self.on_idle: Callable[[], None] | None = None
        self._calls: set[concurrent.futures.Future[Any]] = set()
        try:
            self.state = parse_state(stored)
        except StateError as error:
            self.failure = PermanentError(str(error))

    @property
    def scope(self) -> Scope:
        current = _current.get()
        return current[1] if current and current[0] is self else self.root

    @contextlib.contextmanager
    def inside(self, scope: Scope) -> Iterator[None]:
        token = _current.set((self, scope))
        try:
            yield
        finally:
            _current.reset(token)

    @contextlib.contextmanager
    def transaction(self) -> Iterator[None]:
        """Changes the state atomically. A `StateError` undoes the changes and fails the job."""
        with self.lock:
            if self.is_closed:
                raise asyncio.CancelledError
            before = self.state
            try:
                yield
                return
            except StateError as error:
                self.state, message = before, str(error)
            self.reject(message)

    def raise_if_ended(self) -> None:
        if self.is_closed or self.run.is_cancelled:
            raise asyncio.CancelledError
        if self.failure:
            self.interrupt(self.failure)
        if self.is_suspended:
            self.suspend("The job is already suspended.")
        if self.on_idle:  # The handler has failed, and the worker only waits for the steps in progress.
            self.interrupt(asyncio.CancelledError())

    def suspend_if_stopping(self) -> None:
        if self.run.is_stopping:
            self.suspend("The worker is stopping.")

    def suspend(self, message: str) -> NoReturn:
        self.is_suspended = True
        self.interrupt(JobSuspended(message))

    def reject(self, message: str) -> NoReturn:
        with self.lock:
            self.failure = self.failure or PermanentError(message)
            self.interrupt(self.failure)

    def interrupt(self, error: BaseException) -> NoReturn:
        scope: Scope | None = self.scope
        while scope:
            scope.is_interrupted, scope = True, scope.parent
        raise error

    def close(self) -> None:
        """Freezes the state, and cancels the tasks and threads that have outlived the handler at their next call."""
        with self.lock:
            self.is_closed = True
            for call in list(self._calls):
                call.cancel()

    def call(self, call: Coroutine[Any, Any, _T]) -> _T:
        """Runs a coroutine on the worker's event loop, and blocks until it has ended."""
        try:
            return self._submit(call).result()
        except concurrent.futures.CancelledError:
            raise asyncio.CancelledError from None

    async def call_async(self, call: Coroutine[Any, Any, _T]) -> _T:
        return await asyncio.wrap_future(self._submit(call))

    def _submit(self, call: Coroutine[Any, Any, _T]) -> concurrent.futures.Future[_T]:
        with self.lock:
            if self.is_closed:
                call.close()
                raise asyncio.CancelledError
            # In the handler's context, the worker's warnings would be copied to the job's log.
            future = contextvars.Context().run(lambda: asyncio.run_coroutine_threadsafe(call, self.run.loop))
            self._calls.add(future)
        future.add_done_callback(self._calls.discard)
        return future
