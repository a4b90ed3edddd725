"""What a handler receives, and what it can return or raise."""

import asyncio
import contextvars
import hashlib
import json
import threading
from collections.abc import Awaitable, Callable, Iterable, Sequence
from datetime import datetime, timedelta
from typing import Any, Literal, ParamSpec, TypeVar, Unpack, overload

from ._errors import PermanentError
from ._logs import LogBuffer
from ._middleware.enqueuing import defer, enqueuing
from ._middleware.middleware import Middleware
from ._models import Dependency, Job, Json, job_fields
from ._options import Duration, JobOptions, NewJob, encode, job_json, milliseconds, payload_json, timestamp
from ._resuming.cursor import Cursor
from ._resuming.resumption import Resumption, Run
from ._resuming.step_result import step_result
from ._tasks.task_call import TaskCall, resolve

_P = ParamSpec("_P")
_T = TypeVar("_T")

# An event that arrives long before the handler waits for it must still be there.
_KEEP_EXTERNAL = timedelta(days=14)

_MAX_KEY_BYTES = 256

_resumption_lock = threading.Lock()


class RetryError(Exception):
    """Raise this in a handler to fail the attempt, and retry after `delay` instead of the job's backoff."""

    def __init__(self, message: str, delay: Duration) -> None:
        super().__init__(message)
        self.delay = delay
        self._delay_ms = milliseconds(delay)

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.delay)


class Reschedule:
    """Return this from a handler to complete the run and run the same job again, after `delay` or at `run_at`.

    The job keeps its id and unique key, and its attempts start over. It keeps its payload and priority unless they are given.
    """

    def __init__(
        self,
        delay: Duration | None = None,
        *,
        run_at: datetime | None = None,
        payload: Any = ...,
        content_type: str | None = None,
        priority: int | None = None,
    ) -> None:
        if (delay is None) == (run_at is None):
            raise TypeError("Pass either delay or run_at.")
        if payload is None:
            raise TypeError("None cannot replace a payload. Omit it, or use a value such as {}.")
        self._fields: Json = {"delayMs": milliseconds(delay)} if run_at is None else {"runAt": timestamp(run_at)}
        self._fields |= job_json(None, {"content_type": content_type, "priority": priority})
        if payload is not ...:
            self._fields |= payload_json(payload)


class RunningJob(Job):
    """A job that a handler is processing. Its methods can be called from any thread. Only `step` and `create_external` block.

    Attributes:
        fence: A number that increases with every lease. Other systems can compare it to reject a worker that lost its lease.
    """

    _run: Run | None = None
    _resumption: Resumption | None = None
    _middleware: Sequence[Middleware] = ()
    _batch_context: contextvars.Context | None = None

    def __init__(self, data: Json) -> None:
        super().__init__(**job_fields(data))
        self.fence: int = data["lease"]["fence"]
        self._cancelled = False
        self._follow_ups: list[Json] = []
        self._logs = LogBuffer()
        self._progress: Json = {}

    @property
    def cancelled(self) -> bool:
        """Whether the handler should stop: the job was cancelled, its lease is lost, or the worker's grace period is over."""
        return self._cancelled

    def raise_if_cancelled(self) -> None:
        """Raises `asyncio.CancelledError` if `cancelled` is true. A plain `def` handler should call it between steps."""
        if self._cancelled:
            raise asyncio.CancelledError

    def set_progress(self, progress: Any) -> None:
        """Publishes a JSON value of up to 4 KiB as the job's progress, within about a second. None changes nothing."""
        self.progress = _snapshot(progress)
        self._progress = {"progress": self.progress}

    def log(self, message: str, level: Literal["debug", "info", "warning", "error"] = "info") -> None:
        """Adds a line to the job's log, which everyone who may read the payload can read. A job keeps its newest 64 KiB."""
        self._logs.add(message, level)

    def then(self, queue: str | TaskCall[Any], payload: Any = None, **options: Unpack[JobOptions]) -> None:
        """Enqueues a job if and only if this run succeeds or is rescheduled, in the same step. The limit is 1,000 jobs.

        The result of `Task.bind` replaces the queue and the payload. A job can depend on earlier ones by their `ref`.
        Calling this inside a step makes the job dead.
        """
        if self._resumption:
            self._resumption.check_follow_up()
        queue, job = resolve(queue, payload, options)
        self._follow_ups.append(_snapshot(self._deferred({"queue": queue, **job})))

    def step(self, name: str, function: Callable[_P, _T], /, *args: _P.args, **kwargs: _P.kwargs) -> _T:
        """Calls the function and stores its result, or returns the result that an earlier run has stored under this name.

        The function runs at least once. If its return annotation includes a dataclass, a model or another type that JSON
        lacks, the result is converted as a task's is. Otherwise it is returned as JSON returns it, so a tuple becomes a list.
        In an `async def` handler, use `step_async`.

        Raises:
            JobSuspended: The step would have to run, but the worker is stopping.
            PermanentError: The name was already used in this run, the result is not JSON, or the job's state exceeds 64 KiB.
            asyncio.CancelledError: The handler is cancelled, for example because its lease is lost.
        """
        result: _T = self._resume().step(name, lambda: function(*args, **kwargs), step_result(function))
        return result

    @overload
    async def step_async(
        self, name: str, function: Callable[_P, Awaitable[_T]], /, *args: _P.args, **kwargs: _P.kwargs
    ) -> _T: ...

    @overload
    async def step_async(self, name: str, function: Callable[_P, _T], /, *args: _P.args, **kwargs: _P.kwargs) -> _T: ...

    async def step_async(self, name: str, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Like `step`, but calls the function on the event loop, and awaits its result if that is awaitable."""
        return await self._resume().step_async(name, lambda: function(*args, **kwargs), step_result(function))

    def cursor(self, name: str, initial: _T) -> Cursor[_T]:
        """Returns the position of a long loop: the one that an earlier run has stored under this name, or else `initial`."""
        return self._resume().cursor(name, initial)

    def wait_for_jobs(
        self, name: str, jobs: Iterable[NewJob], *, queue: str | None = None, on_failure: Literal["die", "run"] = "die"
    ) -> list[Dependency]:
        """Enqueues up to 1,000 jobs exactly once, and returns their outcomes in the same order.

        The first call raises `JobSuspended`, unless there are no jobs. The job then waits without a worker or an attempt.
        When the jobs have finished, the handler runs again from its beginning, and this call returns without reading `jobs`.

        Args:
            queue: The queue of the jobs, which must be in the shard of this job's queue. The default is a task's own
                queue, or else this job's.
            on_failure: If one of the jobs dies or is cancelled, this job either dies too or still runs.
        """

        def release_fields() -> Json:
            then = []
            for index, job in enumerate(jobs):
                target = (job._queue or self.queue) if queue is None else queue
                then.append(self._deferred({"queue": target, "ref": f"wait-{index}", **json.loads(job._encoded_for(target))}))
            return {"then": then, "dependsOn": [f"#{job['ref']}" for job in then], "onDependencyFailure": on_failure}

        return self._resume().wait(name, release_fields)

    def create_external(self, name: str, payload: Any = None, *, queue: str | None = None, **options: Unpack[JobOptions]) -> str:
        """A step that enqueues an external job and returns its id. Trigger the event in a later step, then `wait_for_event`.

        In an `async def` handler, use `create_external_async`.

        Args:
            queue: The default is this job's queue.
            options: `expire_after` is the event's timeout, and `unique` lets the sender find the job with `find_job`.
                `unique` defaults to `ID:RUNS:NAME` of this job and step, and `keep` to 14 days.

        Raises:
            PermanentError: A job that is not external holds the unique key.
        """
        job, target = _external_job(self, name, payload, options), self.queue if queue is None else queue

        def create() -> str:
            with enqueuing(self._middleware, target, [job]) as [outgoing]:
                outgoing.id = self._resume().enqueue(target, encode(job))
                return outgoing.id

        return self.step(name, create)

    async def create_external_async(
        self, name: str, payload: Any = None, *, queue: str | None = None, **options: Unpack[JobOptions]
    ) -> str:
        """Like `create_external`, for an `async def` handler."""
        job, target = _external_job(self, name, payload, options), self.queue if queue is None else queue

        async def create() -> str:
            with enqueuing(self._middleware, target, [job]) as [outgoing]:
                outgoing.id = await self._resume().enqueue_async(target, encode(job))
                return outgoing.id

        return await self.step_async(name, create)

    def wait_for_event(self, name: str, external_id: str) -> Dependency:
        """Returns the outcome of an external job, which has not `succeeded` if it failed, timed out or was cancelled.

        The first call raises `JobSuspended`, as `wait_for_jobs` does.
        """
        return self._resume().wait(name, lambda: {"dependsOn": [external_id], "onDependencyFailure": "run"})[0]

    @property
    def _attempt_limit(self) -> int:
        """The number of the attempt whose failure makes the job dead, assuming that progress can still reset its failures."""
        has_progressed = self._resumption is not None and self._resumption.state.has_progressed
        return self.attempt - 1 + self.max_attempts - (0 if has_progressed else self.failures)

    def _deferred(self, job: Json) -> Json:
        if self._batch_context is not None:
            self._batch_context.copy().run(defer, self._middleware, job["queue"], job)
        elif self._middleware:
            defer(self._middleware, job["queue"], job)
        return job

    def _resume(self) -> Resumption:
        with _resumption_lock:
            if self._resumption is None:
                if (run := self._run) is None:
                    self.raise_if_cancelled()
                    raise RuntimeError("Steps, cursors and waits are not available in a batch handler, or after a handler ends.")
                self._resumption = Resumption(run, self.raw.get("resumeState"), self.dependencies)
            return self._resumption


def result_error(value: object) -> PermanentError | None:
    """Returns an error if a handler's return value cannot be sent. A retry would repeat finished work and fail again."""
    try:
        if value is not None:
            encode(value._fields if isinstance(value, Reschedule) else value)
    except (TypeError, ValueError, RecursionError) as error:
        return PermanentError(f"The handler's result is not valid JSON: {error}")
    return None


def _external_job(parent: Job, name: str, payload: object, options: JobOptions) -> Json:
    if "external" in options:
        raise TypeError("The job is always external, so do not pass that option.")
    if options.get("timeout") is not None:
        raise TypeError("An external job has no attempts for timeout to limit. Its timeout is expire_after.")
    job: Json = _snapshot({"keepMs": milliseconds(_KEEP_EXTERNAL), **job_json(payload, options), "external": True})
    job |= {"parent": parent.id, "parentRevision": parent.raw.get("revision", 0)}
    if "unique" not in job:  # A queue's `uniqueBy` would otherwise derive the same key for the events of different jobs.
        key = f"{parent.id}:{parent.runs}:{name}"
        if len(key.encode()) > _MAX_KEY_BYTES:
            key = f"{parent.id}:{parent.runs}:{hashlib.sha256(name.encode()).hexdigest()}"
        job["unique"] = {"key": key}
    return job


def _snapshot(value: object) -> Any:
    """Copies a value, so that later changes do not affect it. An invalid JSON value raises an error in the handler."""
    return json.loads(encode(value))
