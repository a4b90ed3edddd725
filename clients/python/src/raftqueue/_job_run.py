"""Runs one leased job and reports its outcome."""

import asyncio
import contextlib
import contextvars
import itertools
import logging
import traceback
from collections.abc import Callable, Coroutine, Iterable
from datetime import datetime
from typing import Any, Protocol

from ._client import read_pages
from ._errors import JobSuspended, PermanentError
from ._invocation import Ending, Invocation, Invoker
from ._leases import Lease, LeaseApi
from ._logs import logger, valid_text
from ._models import Json, parse_dependency
from ._options import encode
from ._outbox import is_postponed
from ._resuming.resumption import Resumption
from ._running_job import Reschedule, RetryError, RunningJob, result_error

Handler = Callable[[RunningJob], Any]

CLEANUP_SECONDS = 1.0
"""How long an aborted handler has to clean up before its job is released without it."""

STOPPED_REASON = "The worker stopped."

_MAX_ERROR_BYTES = 4096
_MAX_RESULT_BYTES = 1 << 20
_MAX_RESULT_DEPTH = 64
_MIN_POSTPONEMENT_SECONDS = 0.05


class RunObserver(Protocol):
    aborting: asyncio.Event
    """Set when the grace period of a stopping worker is over."""

    @property
    def is_stopping(self) -> bool: ...

    def on_handler_ended(self, seconds: float | None) -> None:
        """The run no longer needs its slot. `seconds` is the handler's duration, or None if it was not called."""

    def on_lost(self, lease: Lease) -> None: ...

    def on_postponed(self, run: "JobRun", result: Json) -> None:
        """The run's follow-up jobs wait for a quota."""

    def on_finished(self, run: "JobRun", error: Exception | None) -> None:
        """The run has nothing more to report. `error` is an unexpected failure of the worker itself."""


class JobRun:
    """One attempt of a job, which begins with either `start` or `release`.

    Most handlers of a busy worker end within milliseconds, so a run creates each of its tasks only when it needs it.
    """

    def __init__(self, api: LeaseApi, invoker: Invoker, observer: RunObserver, data: Json, received_at: float) -> None:
        self.job = RunningJob(data)
        self.lost = False
        self._api = api
        self._invoker = invoker
        self._observer = observer
        self._lease = Lease(api, self.job, received_at)
        self._call: Invocation | None = None
        self._keeper: asyncio.TimerHandle | asyncio.Task[None] | None = None
        self._reporter: asyncio.Task[None] | None = None
        self._started = False
        self._aborted = False

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        return self._invoker.loop

    @property
    def is_stopping(self) -> bool:
        return self._observer.is_stopping

    @property
    def is_cancelled(self) -> bool:
        return self.job.cancelled

    def start(self, handler: Handler, context: contextvars.Context) -> None:
        def call_handler(loaded: Ending = (None, None)) -> None:
            if loaded[1] is not None or self.job.cancelled:
                self._end((None, loaded[1] or asyncio.CancelledError()))
            else:
                self._started = True
                self.job._run = self
                self._call = Invocation(self._invoker, handler, self.job, context, self._end)

        self._keeper = self._invoker.loop.call_later(self._lease.seconds_until_maintenance, self._start_keeper)
        if any(dependency.result_omitted for dependency in self.job.dependencies):
            self._call = Invocation(self._invoker, self._load_dependencies, self.job, context, call_handler)
        else:
            call_handler()

    def release(self, fields: Json) -> None:
        """Returns a job that has not started to its queue."""
        self._report(self._release(fields))

    def abort(self) -> None:
        """Cancels the handler if it is still running, and releases the job even if the handler does not stop."""
        if self._call:
            self._aborted = True
            self._cancel_handler()
            self._invoker.loop.call_later(CLEANUP_SECONDS, self._end, (None, None))

    def abandon(self) -> None:
        """Stops trying to report the outcome."""
        if self._reporter:
            self._reporter.cancel()

    async def store_state(self) -> bool:
        if not await self._lease.store_state():
            self._lose()
        elif self.job.cancel_requested and not self.job.cancelled:
            self._cancel_handler()
        return not self.lost

    async def enqueue(self, queue: str, job: bytes) -> Json:
        return await self._lease.enqueue(queue, job)

    def _cancel_handler(self) -> None:
        self.job._cancelled = True
        if self._call:
            self._call.cancel()
        if self.job._resumption:
            self.job._resumption.cancel_remaining_steps()

    async def _load_dependencies(self, job: RunningJob) -> None:
        pages = await read_pages(self._api.transport, f"/v1/jobs/{job.id}/dependencies", "dependencies")
        job.dependencies = [parse_dependency(item) for item in pages]

    def _end(self, ending: Ending) -> None:
        self.job._run = None
        if resumption := self.job._resumption:
            if not self._aborted and resumption.defer(lambda: self._end(ending), has_failed=ending[1] is not None):
                return
            resumption.close()
        call, keeper, self._call, self._keeper = self._call, self._keeper, None, None
        if call is None or keeper is None:  # An aborted handler ends twice: by itself, and when its time to clean up is over.
            return
        keeper.cancel()
        self._report(self._conclude(*ending))
        self._observer.on_handler_ended(call.seconds if self._started else None)

    def _report(self, work: Coroutine[Any, Any, None]) -> None:
        async def report() -> None:
            failure = None
            try:
                await work
            except Exception as error:
                failure = error
            finally:
                self._observer.on_finished(self, failure)

        self._reporter = self._invoker.loop.create_task(report())

    async def _conclude(self, value: object, error: BaseException | None) -> None:
        if self.lost:
            return
        # A handler may return early because it saw `job.cancelled`, so what it returns after an abort is not a success.
        if self._aborted:
            await self._release({"reason": STOPPED_REASON})
            return
        if self._lease.has_unsent_progress:
            await self._lease.extend(final=True)
        if (resumption := self.job._resumption) and (resumption.failure or resumption.is_suspended):
            error = await self._suspend(resumption, error)
        elif error is None:
            error = await self._succeed(value)
        if error is not None:
            await self._fail(error)

    async def _release(self, fields: Json) -> None:
        """Returns the job to its queue without using an attempt."""
        await self._prepare_release()
        self._check(await self._lease.finish_with_state("release", fields | ({"started": True} if self._started else {})))

    async def _prepare_release(self) -> None:
        if self.job._logs or self._lease.has_unsent_progress:  # A release cannot carry either.
            await self._lease.extend(final=True)

    async def _suspend(self, resumption: Resumption, error: BaseException | None) -> BaseException | None:
        """Ends the run as a step, a cursor or a wait has decided. Returns the error that fails the attempt, if any."""
        if isinstance(error, BaseExceptionGroup):
            error = error.split(lambda each: isinstance(each, JobSuspended) or each is resumption.failure)[1]
        if isinstance(error, Exception) and error is not resumption.failure:
            logger.warning("The handler of job %s raised an exception while its run was ending.", self.job.id, exc_info=error)
        wait = resumption.waiting_release()
        if resumption.failure:
            return resumption.failure
        if wait is None:
            await self._release({"reason": STOPPED_REASON})
            return None
        await self._prepare_release()
        return await self._finish("release", wait | {"started": True}, "The job's wait was rejected")

    def _start_keeper(self) -> None:
        self._keeper = self._invoker.loop.create_task(self._keep_lease())

    async def _keep_lease(self) -> None:
        while await self._lease.maintain():
            if self.job.cancel_requested and not self.job.cancelled:
                self._cancel_handler()
            await asyncio.sleep(self._lease.seconds_until_maintenance)
        self._lose()

    def _lose(self) -> None:
        if self.lost:
            return
        logger.warning("The lease of job %s is lost, so its handler is cancelled. The job may run again elsewhere.", self.job.id)
        self.lost = True
        self._cancel_handler()
        self._observer.on_lost(self._lease)

    async def _succeed(self, value: object) -> BaseException | None:
        """Acks or reschedules the job. Returns the error that fails the attempt if the outcome is invalid."""
        if isinstance(value, Reschedule):
            verb, fields = "reschedule", dict(value._fields)
        else:
            verb, fields = "ack", {} if value is None else {"result": value}
        if error := result_error(value):
            return error
        if self.job._follow_ups:
            fields["then"] = self.job._follow_ups
        return await self._finish(verb, fields, "The handler's result or follow-up jobs were rejected")

    async def _finish(self, verb: str, fields: Json, rejection: str) -> BaseException | None:
        """Sends an outcome that may have follow-up jobs. Returns the error that fails the attempt, if any."""
        result = await self._lease.finish(verb, fields)
        if is_postponed(result):
            result = await self._repeat_postponed(verb, fields, result)
        if is_postponed(result):
            if self.job.cancel_requested:
                return asyncio.CancelledError()
            await self._release({"reason": "The worker stopped while the job's follow-up jobs waited for a quota."})
        elif result["status"] == "invalid":
            if _is_result_rejected(fields, result):
                return PermanentError(f"The handler's result was rejected: {result.get('detail')}")
            return ValueError(f"{rejection}: {result.get('detail')}")
        else:
            self._check(result)
        return None

    async def _repeat_postponed(self, verb: str, fields: Json, result: Json) -> Json:
        """Keeps the lease and repeats the outcome. The result is still postponed if the job is cancelled or the worker stops."""
        self._observer.on_postponed(self, result)
        keeper = self._invoker.loop.create_task(self._lease.hold())
        try:
            while is_postponed(result):
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(max(result["retryAfterMs"] / 1000, _MIN_POSTPONEMENT_SECONDS)):
                        await self._observer.aborting.wait()
                if self.job.cancel_requested or self._observer.aborting.is_set():
                    break
                result = await self._lease.finish(verb, fields, may_travel=False)
            return result
        finally:
            keeper.cancel()

    async def _fail(self, error: BaseException) -> None:
        job = self.job
        # A task group wraps the exceptions of its tasks.
        while isinstance(error, BaseExceptionGroup) and error.split((PermanentError, RetryError))[1] is None:
            error = error.exceptions[0]
        fields: Json = {"error": "cancelled" if job.cancel_requested else _describe(error)}
        if isinstance(error, PermanentError):
            fields["dead"] = True
        elif isinstance(error, RetryError):
            fields["delayMs"] = max(0, error._delay_ms or 0)
        if job.cancel_requested:
            logger.info("Job %s was cancelled while it was running.", job.id)
        else:
            dead = "dead" in fields or job.attempt >= job._attempt_limit
            message = "Job %s in queue %s %s (attempt %d of %d)."
            arguments = job.id, job.queue, "is dead" if dead else "failed and will be retried", job.attempt, job._attempt_limit
            logger.log(logging.ERROR if dead else logging.WARNING, message, *arguments, exc_info=error)
        result = await self._lease.finish_with_state("nack", fields)
        if result["status"] == "invalid":
            result = await self._lease.finish("nack", {"error": f"{result.get('detail')}\n{fields['error']}"})
        self._check(result)

    def _check(self, result: Json) -> None:
        if result["status"] != "ok":
            reason = result.get("detail", result["status"])
            logger.warning("The outcome of job %s was not confirmed, so the job may run again: %s", self.job.id, reason)


def release_delay_ms(job: RunningJob) -> int:
    """Returns half the time since the job's current series of releases began, between a second and five minutes."""
    starts = []
    for attempt in reversed(job.raw["attempts"]):
        if attempt["outcome"] not in ("running", "released"):
            break
        starts.append(datetime.fromisoformat(attempt["startedAt"]))
    elapsed_seconds = (starts[0] - starts[-1]).total_seconds() if starts else 0
    return round(min(max(elapsed_seconds / 2, 1), 300) * 1000)


def _is_result_rejected(fields: Json, rejection: Json) -> bool:
    """Another attempt would repeat finished work in vain. An operator can remove the obstacle to a follow-up job, however."""
    if "result" not in fields:
        return False
    if "then" not in fields or rejection.get("pointer") == "/result":
        return True
    # The rejection of a request that is too large or too deep names no field.
    return len(encode(fields["result"])) > _MAX_RESULT_BYTES or _is_deeper(fields["result"], _MAX_RESULT_DEPTH)


def _is_deeper(value: object, levels: int) -> bool:
    if not isinstance(value, dict | list | tuple):
        return False
    return levels == 0 or any(_is_deeper(item, levels - 1) for item in (value.values() if isinstance(value, dict) else value))


def _describe(error: BaseException) -> str:
    """Puts the exception before its traceback, because the cluster truncates errors and groups dead jobs by them."""
    if isinstance(error, PermanentError | RetryError) and error.__cause__ is None and str(error):
        return valid_text(str(error), _MAX_ERROR_BYTES)
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    frames = error.__traceback__
    # The first frames are the worker's.
    while frames and str(frames.tb_frame.f_globals.get("__package__")).partition(".")[0] == __package__:
        frames = frames.tb_next
    exception = traceback.TracebackException(type(error), error, frames)
    whole, own = "".join(exception.format()), "".join(exception.format(chain=False))
    if whole.strip() == summary:
        return valid_text(summary, _MAX_ERROR_BYTES)
    # The handler's frames are in the last traceback of a chain, so the causes get only the room that it leaves.
    causes, own = (whole.removesuffix(own), own) if whole.endswith(own) else ("", whole)
    room = _MAX_ERROR_BYTES - _size(summary) - 1
    own = _omit_middle(own, room - min(_size(causes), room // 4))
    return valid_text(f"{summary}\n{_omit_middle(causes, room - _size(own))}{own}".strip(), _MAX_ERROR_BYTES)


def _omit_middle(text: str, max_bytes: int) -> str:
    """Keeps as many of the first and the last lines as fit."""
    if _size(text) <= max_bytes:
        return text
    lines, gap = text.splitlines(keepends=True), "  ...\n"

    def fitting(candidates: Iterable[str]) -> int:
        return sum(total <= (max_bytes - len(gap)) // 2 for total in itertools.accumulate(map(_size, candidates)))

    return "".join([*lines[: fitting(lines)], gap, *lines[len(lines) - fitting(reversed(lines)) :]])


def _size(text: str) -> int:
    return len(text.encode(errors="backslashreplace"))
