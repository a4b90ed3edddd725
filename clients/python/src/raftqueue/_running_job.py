"""What a handler receives."""

import asyncio
import builtins
import contextvars
import inspect
import json
import threading
from collections.abc import Awaitable, Callable, Iterable, Sequence
from types import TracebackType
from typing import Any, Literal, TypeVar, Unpack, overload

from ._errors import PermanentError, native_field
from ._invocation import Ending, Invocation, batch_entries
from ._logs import LogBuffer, logger
from ._management.messages import Message
from ._middleware.enqueuing import EnqueueMiddleware, defer, enqueuing
from ._models import Dependency, Job, Json, job_fields
from ._options import ENCODING_ERRORS, Duration, JobOptions, NewJob, encode
from ._outcomes import UNHANDLED, Reschedule, Snooze, is_success
from ._resuming.cursor import Cursor
from ._resuming.resumable_run import ResumableRun, return_error
from ._resuming.run_control import Run
from ._resuming.state import StateError, parse_state
from ._resuming.step_methods import ConfiguredSteps, StepMethods, must_be_awaited
from ._resuming.step_options import StepOptions, parse_step_options
from ._resuming.waits import Waits, digest_of
from ._tasks.task_call import TaskCall, resolve

_T = TypeVar("_T")

_resumable_lock = threading.Lock()


class _IfDead(dict[str, Any]):
    """A follow-up job of `then_if_dead`."""


class RunningJob(Job, StepMethods):
    """A job that a handler is processing. Its methods are thread-safe.

    Only `step` and `create_external` block. Outside a step, a plain `def` handler must call them in its own thread.

    Attributes:
        fence: A number that increases with every lease in the queue. Other systems can compare it to reject a worker that
            lost its lease.
    """

    _run: Run | None = None
    _resumable: ResumableRun | None = None
    _middleware: Sequence[EnqueueMiddleware] = ()
    _batch: "Batch | None" = None
    _batch_context: contextvars.Context | None = None
    _has_discarded_progress = False
    _is_aborted = False
    _is_batched = False

    _sequence: Any = None  # A `JobSequence`, whose module imports this one.
    _is_reported_success = False

    def __init__(self, data: Json) -> None:
        super().__init__(**job_fields(data))
        self.fence: int = data["lease"]["fence"]
        self._cancelled = False
        self._follow_ups: list[Json] = []
        self._add_follow_up = self._follow_ups.append
        self._logs = LogBuffer()
        self._progress: Json = {}

    @property
    def cancelled(self) -> bool:
        """Whether the handler should stop: the job was cancelled, its lease is lost, or the worker's grace period is over.

        Inside a step, it is also true once that step has exceeded its timeout or was cancelled.
        """
        return self._cancelled or (self._resumable is not None and self._resumable.scope.is_cancelled)

    def raise_if_cancelled(self) -> None:
        """Raises `asyncio.CancelledError` if `cancelled` is true. A plain `def` handler should call it between steps."""
        if self.cancelled:
            raise asyncio.CancelledError

    def _is_cut_short(self, returned: object) -> bool:
        """Whether the handler may have returned this value with unfinished work, because a shutdown has cancelled it."""
        if not self._is_aborted or isinstance(returned, Reschedule | Snooze):
            return False
        return returned is None or not self._is_batched

    def set_progress(self, progress: Any) -> None:
        """Publishes a JSON value of up to 4 KiB as the job's progress, within about a second. None changes nothing."""
        try:
            self.progress = _snapshot(progress, "progress")
        except ENCODING_ERRORS as error:
            self._reject_progress(error)
        else:
            self._progress = {"progress": self.progress}

    def _reject_progress(self, error: Exception) -> None:
        """Progress is only informative, so it must not fail the attempt and repeat its work."""
        if not self._has_discarded_progress:
            self._has_discarded_progress = True
            logger.warning("The progress of job %s was discarded: %s", self.id, error)

    def log(self, message: str, level: Literal["debug", "info", "warning", "error"] = "info") -> None:
        """Adds a line to the job's log, which everyone who may read the payload can read. A job keeps its newest 64 KiB."""
        self._logs.add(message, level)

    def then(self, queue: str | TaskCall[Any], payload: Any = None, **options: Unpack[JobOptions]) -> None:
        """Enqueues a job if and only if this run succeeds or is rescheduled, in the same step. The limit is 1,000 jobs.

        The result of `Task.bind` replaces the queue and the payload. A job can depend on earlier ones by their `ref`.
        Calling this inside a step or in an iteration of a cursor makes the job dead, because later runs skip those.
        """
        self._add_follow_up(self._follow_up(*resolve(queue, payload, options)))

    def then_if_dead(self, queue: str | TaskCall[Any], payload: Any = None, **options: Unpack[JobOptions]) -> None:
        """Like `then`, but enqueues the job only if this run's failure makes this job dead. Call it before the code that fails.

        Nothing is enqueued if this job is retried or cancelled, or if it dies by a crash, a timeout or its expiry.
        """
        self._add_follow_up(_IfDead(self._follow_up(*resolve(queue, payload, options))))

    def _follow_ups_for(self, *, dead: bool) -> list[Json]:
        return [job for job in self._follow_ups if isinstance(job, _IfDead) == dead]

    def _follow_up(self, queue: str, job: Json) -> Json:
        job = self._deferred({"queue": queue, **job})
        try:
            job = _snapshot(job)
        except ENCODING_ERRORS as error:
            raise PermanentError(f"The follow-up job for the queue {queue!r} is not valid JSON: {error}") from None
        if self._resumable:
            self._resumable.add_follow_up()
        return job

    def with_step_options(self, **options: Unpack[StepOptions]) -> ConfiguredSteps:
        """Returns an object whose `step` and `step_async` use these options. An invalid option makes the job dead.

        Args:
            attempts: The number of failures at which the step's error is final. The job's `max_attempts` still applies.
            final_errors: Exception classes that are final at once, as are their subclasses.
            timeout: Limits each attempt, in seconds or as a `timedelta`. A coroutine is cancelled, and a blocking function must
                check `cancelled`. When the function has ended, the step fails with `TimeoutError`.
            added_later: Marks a step that a deployment has added before a wait, so that it also runs for the jobs that have begun
                that wait. Without it, the worker leaves such jobs to the code that began the wait.
        """
        with (run := self._resume()).transaction():
            if run.error is not None:
                run.raise_if_ended()
            return ConfiguredSteps(run, parse_step_options(options))

    def sleep(self, name: str, duration: Duration) -> None:
        """Waits for a number of seconds or a `timedelta`, without a worker or an attempt.

        The first call raises `JobSuspended` as `wait_for_jobs` does, and has the same rules. It returns at once if the duration
        is not positive. In an `async def` handler, use `sleep_async`.
        """
        self._resume().suspension.sleep(name, duration)

    @must_be_awaited
    async def sleep_async(self, name: str, duration: Duration) -> None:
        """Like `sleep`, for an `async def` handler."""
        if (run := self._resume()).suspension.sleep(name, duration):
            await run.steps.after_replays()

    @overload
    def receive(self, name: str, message_name: str, *, timeout: Duration) -> Message[Any] | None: ...

    @overload
    def receive(
        self, name: str, message_name: str, *, timeout: Duration, payload_type: builtins.type[_T]
    ) -> Message[_T] | None: ...

    def receive(self, name: str, message_name: str, *, timeout: Duration, payload_type: Any = Any) -> Message[Any] | None:
        """Returns the next unread message with this name, even one from before the job started, or None on a timeout.

        Every later run gets the same outcome, except that a snooze or a death directly after a timeout makes it look again. The
        call waits as `sleep` does, and has the same rules. In an `async def` handler, use `receive_async`.

        Args:
            timeout: How long to wait, counted from the first call. With 0, the call only looks for a message.
            payload_type: The type, such as a dataclass or a model, to convert the payload to. A mismatch makes the job dead,
                and a retry skips that message if it still does not fit.
        """
        return self._resume().receives.receive(name, message_name, timeout, payload_type)

    @overload
    async def receive_async(self, name: str, message_name: str, *, timeout: Duration) -> Message[Any] | None: ...

    @overload
    async def receive_async(
        self, name: str, message_name: str, *, timeout: Duration, payload_type: builtins.type[_T]
    ) -> Message[_T] | None: ...

    @must_be_awaited
    async def receive_async(
        self, name: str, message_name: str, *, timeout: Duration, payload_type: Any = Any
    ) -> Message[Any] | None:
        """Like `receive`, for an `async def` handler."""
        message = await (run := self._resume()).receives.receive_async(name, message_name, timeout, payload_type)
        await run.steps.after_replays()
        return message

    def cursor(self, name: str, initial: _T) -> Cursor[_T]:
        """Returns the position of a long loop: the one that an earlier run has stored under this name, or else `initial`."""
        return self._resume().cursor(name, initial)

    def wait_for_jobs(
        self,
        name: str,
        jobs: Iterable[NewJob] | Callable[[], Iterable[NewJob]],
        *,
        queue: str | None = None,
        on_failure: Literal["die", "run"] = "die",
    ) -> list[Dependency]:
        """Enqueues up to 1,000 jobs exactly once, and returns their outcomes in the same order.

        The first call raises `JobSuspended`, unless there are no jobs. The job then waits without a worker or an attempt.
        When the jobs have finished, the handler runs again from its beginning, and this call returns. A wait inside a step,
        or concurrent with a step or another wait, makes the job dead.

        Args:
            jobs: A function that returns the jobs, which is not called once the wait is stored. The jobs can also be passed
                directly if their queues, types and payloads are the same in every run. A difference makes this job dead.
            queue: The queue of the jobs, which must be in the shard of this job's queue. The default is a task's own
                queue, or else this job's.
            on_failure: If one of the jobs dies or is cancelled, this job either dies too or still runs.
        """
        waits = self._waits()
        children = [] if callable(jobs) else self._children(jobs, queue)
        digest = None if callable(jobs) else digest_of(children)
        if (outcomes := waits.resume(name, digest=digest)) is not None:
            return outcomes
        if callable(jobs):
            with waits.building(name):
                if inspect.iscoroutine(built := jobs()):
                    built.close()
                    self._resume().reject(f"The function of the wait {name!r} is asynchronous. Await job.wait_for_jobs_async.")
                children = self._children(built, queue)
        return waits.start_children(name, children, digest, on_failure, self._deferred)

    @must_be_awaited
    async def wait_for_jobs_async(
        self,
        name: str,
        jobs: Iterable[NewJob] | Callable[[], Awaitable[Iterable[NewJob]]],
        *,
        queue: str | None = None,
        on_failure: Literal["die", "run"] = "die",
    ) -> list[Dependency]:
        """Like `wait_for_jobs`, with the jobs or an `async def` function that returns them."""
        if not callable(jobs):
            finished = self.wait_for_jobs(name, jobs, queue=queue, on_failure=on_failure)
            await self._resume().steps.after_replays()
            return finished
        waits = self._waits()
        if (outcomes := waits.resume(name)) is not None:
            await self._resume().steps.after_replays()
            return outcomes
        with waits.building(name):
            children = self._children(await jobs(), queue)
        return waits.start_children(name, children, None, on_failure, self._deferred)

    def create_external(
        self, name: str, payload: Any = None, *, queue: str | None = None, shared: bool = False, **options: Unpack[JobOptions]
    ) -> str:
        """A step that enqueues an external job and returns its id. Trigger the event in a later step, then `wait_for_event`.

        In an `async def` handler, use `create_external_async`.

        Args:
            queue: The default is this job's queue.
            shared: The event belongs to no job, and all jobs that pass the same `unique` key wait for it.
            options: `expire_after` is the event's timeout. With None, only that of the queue applies. Omitting it has the same
                effect, but logs a warning. `unique` lets the sender find the job with `find_job`, and defaults to
                `ID:RUNS:NAME` of this job and step. `keep` defaults to 14 days.

        Raises:
            PermanentError: The job is invalid, or its unique key belongs to an ordinary job, to another event of this job,
                or, without `shared`, to an event that this job did not create.
        """
        run = self._resume()

        def create() -> str:
            with enqueuing(self._middleware, event.queue, [event.job]) as [outgoing]:
                outgoing.id = run.call(run.events.enqueue(event))
                return outgoing.id

        with run.events.creating(self, name, queue, payload, shared, options) as event:
            event.id = self.step(name, create)
        return event.id

    @must_be_awaited
    async def create_external_async(
        self, name: str, payload: Any = None, *, queue: str | None = None, shared: bool = False, **options: Unpack[JobOptions]
    ) -> str:
        """Like `create_external`, for an `async def` handler."""
        run = self._resume()

        async def create() -> str:
            with enqueuing(self._middleware, event.queue, [event.job]) as [outgoing]:
                outgoing.id = await run.call_async(run.events.enqueue(event))
                return outgoing.id

        with run.events.creating(self, name, queue, payload, shared, options) as event:
            event.id = await self.step_async(name, create)
        return event.id

    def wait_for_event(self, name: str, external_id: str) -> Dependency:
        """Returns the outcome of an external job, which has not `succeeded` if it failed, timed out or was cancelled.

        The first call raises `JobSuspended`, as `wait_for_jobs` does.
        """
        return self._waits().event(name, external_id)

    @property
    def _attempt_limit(self) -> int:
        """The number of the attempt whose failure makes the job dead, assuming that progress can still reset its failures."""
        has_progressed = self._resumable is not None and self._resumable.state.has_progressed
        return self.attempt - 1 + self.max_attempts - (0 if has_progressed else self.failures)

    def _check_return(self, value: object) -> BaseException | None:
        """Returns the error that fails the attempt although the handler has returned, if any."""
        if self._resumable:
            self._resumable.end(value, None)
            return self._resumable.error
        if (stored := self.raw.get("resumeState")) is None:
            return None
        return return_error(parse_state(stored), set(), value)

    def _has_unknown_state(self) -> bool:
        try:
            if self.resume_state is not None:
                parse_state(self.resume_state)
        except StateError:
            return True
        return False

    def _children(self, jobs: Iterable[NewJob], queue: str | None) -> list[Json]:
        targets = ((job, (job._queue or self.queue) if queue is None else queue) for job in jobs)
        return [{"queue": target, **json.loads(job._encoded_for(target))} for job, target in targets]

    def _waits(self) -> Waits:
        return self._resume().waits

    def _deferred(self, job: Json) -> Json:
        if self._batch_context is not None:
            self._batch_context.copy().run(defer, self._middleware, job["queue"], job)
        elif self._middleware:
            defer(self._middleware, job["queue"], job)
        return job

    def _resume(self) -> ResumableRun:
        with _resumable_lock:
            if self._resumable is None:
                if (run := self._run) is None:
                    self.raise_if_cancelled()
                    raise RuntimeError("Steps, cursors and waits are not available in a batch handler, or after a handler ends.")
                self._resumable = ResumableRun(run)
                self._resumable.root.follow_ups = len(self._follow_ups)
            return self._resumable


class Batch:
    """The jobs of one call of a batch handler. Each is keyed by its lease token."""

    def __init__(self) -> None:
        self.jobs: dict[str, RunningJob] = {}
        self.entries: dict[str, tuple[object, TracebackType | None]] = {}
        self.ended = asyncio.Event()
        self.call: Invocation | None = None
        self._is_cancelled = False

    @property
    def is_needed(self) -> bool:
        return not all(job.cancelled for job in self.jobs.values())

    def end(self, ending: Ending) -> None:
        is_undone = False
        for (token, job), reported in zip(self.jobs.items(), batch_entries(ending, len(self.jobs)), strict=True):
            # If a job of an ordered batch runs again despite its success, the next must follow it: an ack would leave A B A.
            entry = UNHANDLED if is_undone and is_success(reported) else reported
            is_discarded = job._is_cut_short(entry) if job._is_aborted else job.cancelled and not job.cancel_requested
            is_undone |= job._is_reported_success and (not is_success(entry) or is_discarded)
            self.entries[token] = entry, native_field(entry, "__traceback__")
        self.ended.set()

    def cancel_if_unneeded(self) -> None:
        if self.call and not self._is_cancelled and not self.is_needed:
            self.call.cancel()
            self._is_cancelled = True


def _snapshot(value: object, name: str = "") -> Any:
    """Copies a value, so that later changes do not affect it. An invalid JSON value raises an error in the handler."""
    return json.loads(encode(value, name))
