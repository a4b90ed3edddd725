"""What a handler receives, and what it can return or raise."""

import asyncio
import json
from datetime import datetime
from typing import Any, Literal, Unpack

from ._logs import LogBuffer
from ._models import Job, Json, job_fields
from ._options import Duration, JobOptions, encode, job_json, milliseconds, payload_json, timestamp


class PermanentError(Exception):
    """Raise this in a handler to make the job dead without further attempts."""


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
        self._fields: Json = {"delayMs": milliseconds(delay)} if run_at is None else {"runAt": timestamp(run_at)}
        self._fields |= job_json(None, {"content_type": content_type, "priority": priority})
        if payload is not ...:
            self._fields |= payload_json(payload)


class RunningJob(Job):
    """A job that a handler is processing. Its methods do not block, and can be called from any thread.

    Attributes:
        fence: A number that increases with every lease. Other systems can compare it to reject a worker that lost its lease.
    """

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
        """Publishes a JSON value of up to 4 KiB as the job's progress, within about a second."""
        self.progress = _snapshot(progress)
        self._progress = {"progress": self.progress}

    def log(self, message: str, level: Literal["debug", "info", "warning", "error"] = "info") -> None:
        """Adds a line to the job's log, which everyone who may read the payload can read. A job keeps its newest 64 KiB."""
        self._logs.add(message, level)

    def then(self, queue: str, payload: Any = None, **options: Unpack[JobOptions]) -> None:
        """Enqueues a job if and only if this run succeeds or is rescheduled, in the same step. The limit is 1,000 jobs."""
        self._follow_ups.append(_snapshot({"queue": queue, **job_json(payload, options)}))


def _snapshot(value: object) -> Any:
    """Copies a value, so that later changes do not affect it. An invalid JSON value raises an error in the handler."""
    return json.loads(encode(value))
