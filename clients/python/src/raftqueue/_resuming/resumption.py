"""The steps, cursors and waits of one run."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import inspect
import threading
from collections.abc import Callable, Coroutine, Iterator, Sequence
from typing import Any, NoReturn, Protocol, TypeVar

from .._errors import JobSuspended, PermanentError
from .._invocation import Ending
from .._models import Dependency, Json
from .._options import encode
from .._tasks.conversion import Convert, MismatchError
from .cursor import Cursor
from .state import Kind, State, StateError, parse_state
from .step_result import StepResult

_T = TypeVar("_T")

_enclosing_steps: contextvars.ContextVar[tuple[str, ...]] = contextvars.ContextVar("raftqueue_steps", default=())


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


class Resumption:
    """Thread-safe. It records how the run must end, so that a handler cannot change that by catching an exception.

    Attributes:
        failure: The error with which the attempt fails. It takes precedence over a suspension.
        is_suspended: Whether the job is released, either to wait or because the worker is stopping.
    """

    def __init__(self, run: Run, stored: object, dependencies: list[Dependency]) -> None:
        self.failure: Exception | None = None
        self.is_suspended = False
        self.state = State({})
        self._run = run
        self._dependencies = tuple(dependencies)
        self._lock = threading.RLock()
        self._used: set[tuple[Kind, str]] = set()
        self._wait: tuple[str, Json] | None = None
        self._steps_in_progress = 0
        self._step_tasks: set[asyncio.Task[Ending]] = set()
        self._interrupted_steps: set[str] = set()
        self._on_idle: Callable[[], None] | None = None
        self._calls: set[concurrent.futures.Future[Any]] = set()
        self._is_closed = False
        try:
            self.state = parse_state(stored)
        except StateError as error:
            self.failure = PermanentError(str(error))

    def step(self, name: str, function: Callable[[], Any], result: StepResult) -> Any:
        if _running_loop() is self._run.loop:
            self._fail(f"The step {name!r} would block the worker's event loop. Await the method whose name ends in _async.")
        if self._begin_step(name):
            with self._in_step(name):
                self._record_step(name, function(), result)
                self._check_stored(self._call(self._run.store_state()))
        return self._convert(name, result.load, self.state.get("step", name))

    async def step_async(self, name: str, function: Callable[[], Any], result: StepResult) -> Any:
        # A task group cancels its other tasks when one of them is suspended. A step has its own task in order to outlast that.
        task = asyncio.create_task(self._run_step(name, function, result))
        self._step_tasks.add(task)
        task.add_done_callback(self._step_tasks.discard)
        try:
            value, error = await asyncio.shield(task)
        except asyncio.CancelledError:
            if not self.is_suspended or self._run.is_cancelled:
                task.cancel()
            _, error = await task
            if error is None:
                raise
        if error is not None:
            raise error
        return value

    def enqueue(self, queue: str, job: bytes) -> str:
        return self._external_id(self._call(self._run.enqueue(queue, job)))

    async def enqueue_async(self, queue: str, job: bytes) -> str:
        return self._external_id(await asyncio.wrap_future(self._submit(self._run.enqueue(queue, job))))

    def cursor(self, name: str, initial: _T) -> Cursor[_T]:
        def record(value: _T) -> Any:
            with self._lock:
                self._record("cursor", name, value)
                self._raise_if_ended()
                self._suspend_if_stopping()
                return self.state.get("cursor", name)

        return Cursor(self.state.get("cursor", name) if self._claim("cursor", name) else initial, record)

    def wait(self, name: str, release_fields: Callable[[], Json]) -> list[Dependency]:
        """Returns the dependencies that the wait has added, or else suspends the run if the fields have any."""
        if self._claim("wait", name):
            wait = self.state.get("wait", name)
            found = self._dependencies[wait["first"] : wait["first"] + wait["count"]]
            if len(found) < wait["count"]:
                self._fail(
                    f"The job no longer has the dependencies of the wait {name!r}, for example because it was moved. "
                    "Clear its resume state, and retry the job."
                )
            return self._with_recorded_failures(name, wait, found)
        fields = release_fields()
        if not fields["dependsOn"]:
            return []
        encode(fields)  # An argument that is not JSON must fail the handler, and not the worker.
        with self._lock:
            self._raise_if_ended()
            self._wait = name, fields
            self._suspend(f"The job waits for {name!r}.")

    def check_follow_up(self) -> None:
        if _enclosing_steps.get():
            self._fail("A follow-up job that a step adds would be lost when the step is skipped. Call job.then after the step.")

    def waiting_release(self) -> Json | None:
        """Returns the fields of the release that starts a wait. Only they record the wait, because it may be rejected."""
        if self._wait is None:
            return None
        name, fields = self._wait
        try:
            state = self.state.with_entry("wait", name, {"first": len(self._dependencies), "count": len(fields["dependsOn"])})
        except StateError as error:
            self.failure = self.failure or PermanentError(str(error))
            return None
        return fields | state.fields

    def defer(self, on_idle: Callable[[], None], *, has_failed: bool) -> bool:
        """Returns whether an unfinished run has steps in progress. If so, the loop calls `on_idle` when they have ended."""
        with self._lock:
            is_unfinished = has_failed or self.is_suspended or self.failure is not None
            self._on_idle = on_idle if is_unfinished and self._steps_in_progress else None
            return self._on_idle is not None

    def cancel_remaining_steps(self) -> None:
        """Cancels the steps that have outlived the handler, which its cancellation no longer reaches."""
        if self._on_idle:
            for task in list(self._step_tasks):
                task.get_loop().call_soon_threadsafe(task.cancel)

    def close(self) -> None:
        """Freezes the state, and cancels the tasks and threads that have outlived the handler at their next call."""
        with self._lock:
            self._is_closed, self._on_idle = True, None
            for call in list(self._calls):
                call.cancel()

    def _external_id(self, enqueued: Json) -> str:
        if not enqueued.get("external"):
            self._fail(
                f"Job {enqueued['id']} holds the external job's unique key, but is not external. Use another key or queue."
            )
        return str(enqueued["id"])

    def _with_recorded_failures(self, name: str, wait: Json, found: Sequence[Dependency]) -> list[Dependency]:
        """Keeps a failure that the handler has acted on, because an operator may retry that job before the next run."""
        recorded = wait.get("failed", {})
        failed = {str(i): "cancelled" if job.state == "cancelled" else "dead" for i, job in enumerate(found) if not job.succeeded}
        failed |= recorded
        if failed != recorded:
            self._record("wait", name, wait | {"failed": failed})
        return [
            job if failed.get(str(i), job.state) == job.state else Dependency(job.id, failed[str(i)], None, False)
            for i, job in enumerate(found)
        ]

    async def _run_step(self, name: str, function: Callable[[], Any], result: StepResult) -> Ending:
        try:
            if self._begin_step(name):
                with self._in_step(name):
                    value = function()
                    self._record_step(name, await value if inspect.isawaitable(value) else value, result)
                    self._check_stored(await asyncio.wrap_future(self._submit(self._run.store_state())))
            return self._convert(name, result.load, self.state.get("step", name)), None
        except BaseException as error:  # SystemExit would stop the event loop if it left the task.
            return None, error

    def _begin_step(self, name: str) -> bool:
        """Returns whether the step has to run, in which case the caller must enter `_in_step`."""
        with self._lock:
            if self._claim("step", name):
                return False
            self._suspend_if_stopping()
            self._steps_in_progress += 1
            return True

    @contextlib.contextmanager
    def _in_step(self, name: str) -> Iterator[None]:
        token = _enclosing_steps.set((*_enclosing_steps.get(), name))
        try:
            yield
        finally:
            _enclosing_steps.reset(token)
            with self._lock:
                self._steps_in_progress -= 1
                if self._on_idle and not self._steps_in_progress:
                    self._run.loop.call_soon_threadsafe(self._on_idle, context=contextvars.Context())

    def _record_step(self, name: str, value: object, result: StepResult) -> None:
        # A step may return early because it saw `job.cancelled` or caught the error that ends the run.
        if self._run.is_cancelled:
            raise asyncio.CancelledError
        if name in self._interrupted_steps:
            self._raise_if_ended()
        self._record("step", name, self._convert(name, result.dump, value))

    def _convert(self, name: str, convert: Convert, value: object) -> Any:
        try:
            return convert(value)
        except (MismatchError, RecursionError) as error:
            message = f"The result of the step {name!r} does not match its function's return annotation: {error}"
        self._fail(message)

    def _check_stored(self, is_held: bool) -> None:
        if not is_held:
            raise asyncio.CancelledError
        if self.failure:
            self._interrupt(self.failure)

    def _record(self, kind: Kind, name: str, value: object) -> None:
        with self._lock:
            if self._is_closed:
                raise asyncio.CancelledError
            try:
                self.state = self.state.with_entry(kind, name, value)
                return
            except StateError as error:
                message = str(error)
        self._fail(message)

    def _claim(self, kind: Kind, name: str) -> bool:
        """Reserves a name for this run, and returns whether an earlier run has stored it."""
        with self._lock:
            self._raise_if_ended()
            if not isinstance(name, str) or not name:
                self._fail(f"The name of a {kind} must be a string that is not empty, but is {name!r}.")
            if (kind, name) in self._used:
                self._fail(f"The {kind} name {name!r} is used twice in one run. Give each {kind} its own name.")
            self._used.add((kind, name))
            return self.state.has(kind, name)

    def _raise_if_ended(self) -> None:
        if self._is_closed or self._run.is_cancelled:
            raise asyncio.CancelledError
        if self.failure:
            self._interrupt(self.failure)
        if self.is_suspended:
            self._suspend("The job is already suspended.")
        if self._on_idle:  # The handler has failed, and the worker only waits for the steps in progress.
            self._interrupt(asyncio.CancelledError())

    def _suspend_if_stopping(self) -> None:
        if self._run.is_stopping:
            self._suspend("The worker is stopping.")

    def _suspend(self, message: str) -> NoReturn:
        self.is_suspended = True
        self._interrupt(JobSuspended(message))

    def _fail(self, message: str) -> NoReturn:
        with self._lock:
            self.failure = self.failure or PermanentError(message)
            self._interrupt(self.failure)

    def _interrupt(self, error: BaseException) -> NoReturn:
        self._interrupted_steps.update(_enclosing_steps.get())
        raise error

    def _submit(self, call: Coroutine[Any, Any, _T]) -> concurrent.futures.Future[_T]:
        with self._lock:
            if self._is_closed:
                call.close()
                raise asyncio.CancelledError
            # In the handler's context, the worker's warnings would be copied to the job's log.
            future = contextvars.Context().run(lambda: asyncio.run_coroutine_threadsafe(call, self._run.loop))
            self._calls.add(future)
        future.add_done_callback(self._calls.discard)
        return future

    def _call(self, call: Coroutine[Any, Any, _T]) -> _T:
        try:
            return self._submit(call).result()
        except concurrent.futures.CancelledError:
            raise asyncio.CancelledError from None


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None
