"""Runs one leased job and reports its outcome."""

import asyncio
import contextvars
import inspect
import logging
import traceback
from collections.abc import Callable
from concurrent.futures import Executor
from datetime import datetime
from typing import Any

from ._client import read_pages
from ._leases import Lease, LeaseApi
from ._logs import logger, valid_text
from ._models import Json, parse_dependency
from ._options import encode
from ._running_job import PermanentError, Reschedule, RetryError, RunningJob

Handler = Callable[[RunningJob], Any]

CLEANUP_SECONDS = 1.0
"""How long an aborted handler has to clean up before its job is released without it."""

_MAX_ERROR_BYTES = 4096

_Ending = tuple[Any, BaseException | None]
"""What a handler returned, and what it raised."""


class JobRun:
    """One attempt of a job. `on_lost` is called if its lease is lost."""

    def __init__(self, api: LeaseApi, data: Json, on_lost: Callable[[Lease], None]) -> None:
        self.job = RunningJob(data)
        self.lost = False
        self._api = api
        self._lease = Lease(api, self.job)
        self._on_lost = on_lost
        self._task: asyncio.Task[_Ending] | None = None
        self._started = False
        self._in_thread = False
        self._aborted = False
        self._ended = asyncio.Event()

    async def run(self, handler: Handler, threads: Executor, context: contextvars.Context) -> None:
        self._task = asyncio.create_task(self._call(handler, threads), context=context)
        self._task.add_done_callback(lambda _: self._ended.set())
        keeper = asyncio.create_task(self._keep_lease())
        try:
            await self._ended.wait()
        finally:
            keeper.cancel()
        if self.lost:
            return
        # A handler may return early because it saw `job.cancelled`, so what it returns after an abort is not a success.
        if self._aborted:
            await self.release({"reason": "The worker stopped."})
            return
        if self._lease.has_unsent_progress:
            await self._lease.extend(final=True)
        value, error = (None, asyncio.CancelledError()) if self._task.cancelled() else self._task.result()
        if error is None:
            error = await self._succeed(value)
        if error is not None:
            await self._fail(error)

    async def release(self, fields: Json) -> None:
        """Returns the job to its queue without using an attempt."""
        if self.job._logs or self._lease.has_unsent_progress:  # A release cannot carry either.
            await self._lease.extend(final=True)
        self._check(await self._lease.finish("release", fields | ({"started": True} if self._started else {})))

    def abort(self) -> None:
        """Cancels the handler if it is still running, and releases the job even if the handler does not stop."""
        if self._task is None or not self._task.done():
            self._aborted = True
            self._cancel_handler()
            asyncio.get_running_loop().call_later(CLEANUP_SECONDS, self._ended.set)

    def _cancel_handler(self) -> None:
        self.job._cancelled = True
        # A thread cannot be interrupted, so its task continues to wait and keeps the worker's slot occupied.
        if self._task and not self._in_thread:
            self._task.cancel()

    async def _call(self, handler: Handler, threads: Executor) -> _Ending:
        try:
            if any(dependency.result_omitted for dependency in self.job.dependencies):
                pages = await read_pages(self._api.transport, f"/v1/jobs/{self.job.id}/dependencies", "dependencies")
                self.job.dependencies = [parse_dependency(item) for item in pages]
            self.job.raise_if_cancelled()
            self._started = True
            if inspect.iscoroutinefunction(handler):
                return await handler(self.job), None
            self._in_thread = True
            value, error = await asyncio.wrap_future(
                threads.submit(_call_blocking, contextvars.copy_context(), handler, self.job)
            )
            self._in_thread = False
            if not inspect.isawaitable(value):
                return value, error
            # A decorator hid that the handler is a coroutine function.
            if self.job.cancelled:
                self._cancel_handler()
            return await value, None
        except BaseException as error:  # SystemExit and a stray CancelledError also fail only this attempt.
            return None, error

    async def _keep_lease(self) -> None:
        while await self._lease.maintain():
            if self.job.cancel_requested and not self.job.cancelled:
                self._cancel_handler()
        logger.warning("The lease of job %s is lost, so its handler is cancelled. The job may run again elsewhere.", self.job.id)
        self.lost = True
        self._cancel_handler()
        self._on_lost(self._lease)

    async def _succeed(self, value: object) -> Exception | None:
        """Acks or reschedules the job. Returns the error that fails the attempt if the outcome is invalid."""
        if isinstance(value, Reschedule):
            verb, fields = "reschedule", dict(value._fields)
        else:
            verb, fields = "ack", {} if value is None else {"result": value}
        try:
            encode(fields)
        except (TypeError, ValueError, RecursionError) as error:
            return ValueError(f"The handler's result is not valid JSON: {error}")
        if self.job._follow_ups:
            fields["then"] = self.job._follow_ups
        result = await self._lease.finish(verb, fields)
        if result["status"] == "invalid":
            return ValueError(f"The handler's result or follow-up jobs were rejected: {result.get('detail')}")
        self._check(result)
        return None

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
            dead = "dead" in fields or job.attempt >= job.max_attempts
            message = "Job %s in queue %s %s (attempt %d of %d)."
            arguments = job.id, job.queue, "is dead" if dead else "failed and will be retried", job.attempt, job.max_attempts
            logger.log(logging.ERROR if dead else logging.WARNING, message, *arguments, exc_info=error)
        result = await self._lease.finish("nack", fields)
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


def _call_blocking(context: contextvars.Context, handler: Handler, job: RunningJob) -> _Ending:
    # The exception is returned because an asyncio future cannot carry every type, such as StopIteration.
    try:
        return context.run(handler, job), None
    except BaseException as error:
        return None, error


def _describe(error: BaseException) -> str:
    """Puts the exception before its traceback, because the cluster truncates errors and groups dead jobs by them."""
    if isinstance(error, PermanentError | RetryError) and error.__cause__ is None and str(error):
        return valid_text(str(error), _MAX_ERROR_BYTES)
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    frames = error.__traceback__ and error.__traceback__.tb_next  # The first frame is the worker's.
    details = "".join(traceback.format_exception(type(error), error, frames, limit=-10)).strip()
    return valid_text(summary if details == summary else f"{summary}\n{details}", _MAX_ERROR_BYTES)
