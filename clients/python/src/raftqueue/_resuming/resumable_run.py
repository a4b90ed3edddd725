"""The steps, cursors and waits of one run."""

import asyncio
import contextlib
import contextvars
import threading
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from .._errors import PermanentError
from .._invocation import Ending, await_ending, unwrap
from .._models import Dependency, Json
from .._tasks.conversion import Convert, MismatchError
from .cursor import Cursor
from .events import Events
from .failures import Failures
from .names import Names, require_outside_wait
from .run_control import Run, RunControl
from .scope import Key, Scope
from .state import StateError
from .step_result import StepResult
from .waits import Waits, unreached_wait

_T = TypeVar("_T")


class ResumableRun(RunControl):
    """Thread-safe. A resumed handler has the effects of an uninterrupted one, or else its job fails permanently."""

    def __init__(self, run: Run, stored: object, dependencies: list[Dependency]) -> None:
        super().__init__(run, stored)
        self._failures = Failures(self)
        self._names = Names(self, self._failures)
        self.waits = Waits(self, self._names, self._failures, dependencies)
        self.events = Events(self, self.waits.expired_events)
        self._step_tasks: set[asyncio.Task[Ending]] = set()
        self._stored_sequence = 0
        self.error_note = ""

    def step(self, name: str, function: Callable[[], Any], result: StepResult) -> Any:
        if _running_loop() is self.run.loop:
            self.reject(f"The step {name!r} would block the worker's event loop. Await the method whose name ends in _async.")
        if body := self._begin_step(key := Key("step", name)):
            with self._in_step(key, body):
                if self._stored_sequence < self.decided_sequence:
                    self.call(self._store(is_before_step=True))
                try:
                    value = function()
                except Exception:
                    while inner := self._inner_step(body):
                        inner.ended.result()
                    raise
                self._record_step(key, value, result)
                self.call(self._store())
        return self._convert(name, result.load, self.state.get(*key))

    async def step_async(self, name: str, function: Callable[[], Any], result: StepResult) -> Any:
        if body := self._begin_step(key := Key("step", name)):
            # A task group cancels its other tasks when one of them is suspended. A step has its own task to outlast that.
            task = asyncio.create_task(self._run_step(key, body, function, result))
            self._step_tasks.add(task)
            task.add_done_callback(self._step_tasks.discard)
            try:
                _, error = await asyncio.shield(task)
            except asyncio.CancelledError:
                if not self.is_suspended or self.run.is_cancelled:
                    task.cancel()
                _, error = await task
                if error is None:
                    self._record_cancellation(key, self.scope)
                    raise
            if error is not None:
                raise error
        return self._convert(name, result.load, self.state.get(*key))

    def cursor(self, name: str, initial: _T) -> Cursor[_T]:
        return Cursor(self, self._names, self._failures, name, initial)

    def add_follow_up(self) -> None:
        with self.transaction():
            require_outside_wait(scope := self.scope, "A follow-up job")
            if scope.key:
                raise StateError(
                    f"A follow-up job would be lost when the step {scope.key.name!r} is skipped. Call job.then after the step."
                )
            scope.follow_ups, scope.follow_up_at = scope.follow_ups + 1, scope.tick()

    def end(self, error: BaseException | None) -> None:
        """Takes what the handler has raised, and sets `failure` if it must not end that way. The call can be repeated."""
        with self.lock:
            if self.is_closed or self.failure:
                return
            try:
                if error is not None:
                    self._failures.on_left(self.root, error)
                    self.error_note = self._failures.note_for(error)
                elif not self.is_suspended:
                    _require_finished(list(self.running), "the handler")
                    self._failures.check_branch()
                    if message := unreached_wait(self.state, self.used):
                        raise StateError(message)
            except StateError as rejection:
                self.failure = PermanentError(str(rejection))

    def waiting_release(self) -> Json | None:
        try:
            return self.waits.release_fields()
        except StateError as error:
            self.failure = self.failure or PermanentError(str(error))
            return None

    def defer(self, on_idle: Callable[[], None]) -> bool:
        """Returns whether steps are in progress. If so, the loop calls `on_idle` when they have ended."""
        with self.lock:
            self.on_idle = on_idle if self.running else None
            return self.on_idle is not None

    def step_runners(self) -> list[asyncio.Task[Ending] | int]:
        """Returns the tasks and the ids of the threads whose steps are in progress."""
        with self.lock:
            threads = [body.caller for body in self.running.values() if isinstance(body.caller, threading.Thread)]
            return [*self._step_tasks, *(thread.ident for thread in threads if thread.ident)]

    def cancel_remaining_steps(self) -> None:
        """Cancels the steps that have outlived the handler, which its cancellation no longer reaches."""
        if self.on_idle:
            for task in list(self._step_tasks):
                task.get_loop().call_soon_threadsafe(task.cancel)

    async def _run_step(self, key: Key, body: Scope, function: Callable[[], Any], result: StepResult) -> Ending:
        try:
            with self._in_step(key, body):
                if self._stored_sequence < self.decided_sequence:
                    await self.call_async(self._store(is_before_step=True))
                ending = await await_ending(function)
                while isinstance(ending[1], Exception) and (inner := self._inner_step(body)):
                    await asyncio.shield(asyncio.wrap_future(inner.ended))
                self._record_step(key, unwrap(ending), result)
                await self.call_async(self._store())
        except BaseException as error:  # SystemExit would stop the event loop if it left the task.
            return None, error
        return None, None

    def _begin_step(self, key: Key) -> Scope | None:
        """Raises a stored failure, or returns None for a stored result. Otherwise the caller must enter `_in_step`."""
        with self.transaction():
            self.waits.require_sequential(key)
            is_repeated = str(key) in self.used
            scope = self._names.claim(key)
            if (error := self._failures.replay(key, scope)) is None and not self.state.has(*key):
                self._failures.check_new_work(scope)
                self.suspend_if_stopping()
                if is_repeated:
                    self._names.free(key)
                if len(scope.running) == 1:  # Several running steps are already marked.
                    self.running[next(iter(scope.running))].has_overlapped = True
                if key in self.running:
                    raise StateError(f"The step {key.name!r} is still running. Await it before its enclosing step fails.")
                body = self.running[key] = Scope(key, scope, has_overlapped=bool(scope.running))
                scope.running[key] = scope.tick()
                return body
            self._names.skip(key)
        if error is not None:
            raise error
        return None

    @contextlib.contextmanager
    def _in_step(self, key: Key, body: Scope) -> Iterator[None]:
        scope = self.scope
        try:
            with self.inside(body):
                yield
        except BaseException as error:
            if error is self.failure:
                self.interrupt(error)
            if not (body.is_interrupted or self.failure or self.is_closed or self.run.is_cancelled):
                self._record_failure(key, scope, body, error)
            raise
        finally:
            with self.lock:
                del self.running[key], scope.running[key]
                body.ended.set_result(None)
                if self.on_idle and not self.running:
                    self.run.loop.call_soon_threadsafe(self.on_idle, context=contextvars.Context())

    def _inner_step(self, body: Scope) -> Scope | None:
        """Returns a running step of this body. A failing step waits for those, because a replay of its failure skips them."""
        with self.lock:
            return next((self.running[key] for key in body.running), None)

    def _record_step(self, key: Key, value: object, result: StepResult) -> None:
        # A step may return early because it saw `job.cancelled` or caught the error that ends the run.
        if (body := self.scope).is_interrupted or self.run.is_cancelled:
            self.raise_if_ended()
        value = self._convert(key.name, result.dump, value)
        with self.transaction():
            _require_finished(list(body.running), f"the step {key.name!r}")
            self._names.contain(key, list(map(str, body.keys)), is_finished=True)
            self.state = self.state.with_entry("step", key.name, value)

    def _record_failure(self, key: Key, scope: Scope, body: Scope, error: BaseException) -> None:
        with self.transaction():
            self._failures.on_left(body, error)
            self._names.contain(key, list(map(str, body.keys)), is_finished=False)
            if issubclass(type(error), asyncio.CancelledError):
                self._record_cancellation(key, scope)
            else:
                self._failures.add(key, scope, error, body)

    def _record_cancellation(self, key: Key, scope: Scope) -> None:
        # A replayed `CancelledError` would not become the `TimeoutError` that the handler saw, so it is not stored.
        with self.lock:
            scope.repeatable.add(key)
            scope.cancelled.add(key)

    def _convert(self, name: str, convert: Convert, value: object) -> Any:
        try:
            return convert(value)
        except (MismatchError, RecursionError) as error:
            message = f"The result of the step {name!r} does not match its function's return annotation: {error}"
        self.reject(message)

    async def _store(self, *, is_before_step: bool = False) -> None:
        with self.lock:
            sequence = self.state.sequence
        if not await self.run.store_state() or (is_before_step and self.run.is_cancelled):
            raise asyncio.CancelledError
        if self.failure:
            raise self.failure
        self._stored_sequence = max(self._stored_sequence, sequence)


def _require_finished(running: list[Key], owner: str) -> None:
    if running:
        raise StateError(
            f"The step {running[0].name!r} was still running when {owner} returned. Await every step, for example with "
            "asyncio.gather. To race calls, make all of them inside one step."
        )


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None
