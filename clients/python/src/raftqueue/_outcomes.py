"""What a handler can return or raise."""

import concurrent.futures
import contextlib
import inspect
from datetime import datetime
from typing import Any, cast

from ._errors import PermanentError, StepError, native_field
from ._models import Json
from ._options import ENCODING_ERRORS, Duration, encode, is_duration, job_json, milliseconds, replacement_json, timestamp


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
    Its resume state is cleared, so a job that has stored a step is dead unless `start_over` is true. `Snooze` keeps the steps.
    """

    def __init__(
        self,
        delay: Duration | None = None,
        *,
        run_at: datetime | None = None,
        payload: Any = ...,
        content_type: str | None = None,
        priority: int | None = None,
        start_over: bool = False,
    ) -> None:
        if (delay is None) == (run_at is None):
            raise TypeError("Pass either delay or run_at.")
        self._starts_over = start_over
        self._fields: Json = {"delayMs": milliseconds(delay)} if run_at is None else {"runAt": timestamp(run_at)}
        self._fields |= job_json(None, {"content_type": content_type, "priority": priority})
        if payload is not ...:
            self._fields |= replacement_json(payload)


class Snooze:
    """Return this from a handler to run it again after `delay`, in seconds or as a `timedelta`.

    The job keeps its steps and cursors, and uses no attempt. This run's follow-up jobs are not enqueued.

    Raises:
        PermanentError: The delay is not a duration.
    """

    def __init__(self, delay: Duration) -> None:
        if not is_duration(delay):
            raise PermanentError(f"The delay of a Snooze must be seconds or a timedelta, but is {delay!r}.")
        self.delay = delay
        self._fields: Json = {"delayMs": max(0, milliseconds(delay) or 0), "started": True}


def result_error(value: object) -> PermanentError | None:
    """Returns an error if a handler's return value cannot be sent. A retry would repeat finished work and fail again."""
    try:
        if value is not None:
            encode(value._fields if isinstance(value, Reschedule | Snooze) else {"result": value})
    except ENCODING_ERRORS as error:
        if inspect.isawaitable(value) or isinstance(value, concurrent.futures.Future):
            return PermanentError(f"The handler's result is a {type(value).__name__}. Await it, or return its result().")
        return PermanentError(f"The handler's result is not valid JSON: {error}")
    return None


def find_step_error(error: BaseException) -> StepError | None:
    """Searches causes and groups. It omits `__context__`, which also links a fallback's failure to the error that it handles."""
    seen, remaining = set(), [error]
    while remaining:
        if issubclass(type(error := remaining.pop(0)), StepError):
            return cast(StepError, error)
        if id(error) not in seen:
            seen.add(id(error))
            remaining += native_field(error, "exceptions", BaseExceptionGroup) or ()
            remaining += [] if (cause := native_field(error, "__cause__")) is None else [cause]
    return None


def is_permanent(error: BaseException) -> bool:
    return issubclass(type(error), PermanentError) or find_step_error(error) is not None


def deciding_error(error: BaseException, final_classes: tuple[type[BaseException], ...] = (PermanentError,)) -> BaseException:
    """Returns the error that determines how the attempt fails. A task group wraps the exceptions of its tasks."""
    with contextlib.suppress(BaseException):  # A broken exception is reported as it is.
        if isinstance(error, BaseExceptionGroup) and (step_error := find_step_error(error)):
            return step_error
        while isinstance(error, BaseExceptionGroup) and error.split((*final_classes, RetryError))[1] is None:
            error = error.exceptions[0]
    return error


def retry_fields(error: BaseException) -> Json:
    """Returns the fields of a nack that replace the job's backoff."""
    if is_permanent(error):
        return {"dead": True}
    with contextlib.suppress(BaseException):  # A subclass may not have set a delay.
        if isinstance(error, RetryError):
            return {"delayMs": max(0, error._delay_ms or 0)}
    return {}


UNHANDLED = Snooze(0)
"""The entry of a job that an ordered batch handler has not reached."""
UNHANDLED._fields = {"reason": "The job's ordered batch ended before it."}


def is_success(entry: object) -> bool:
    return not isinstance(entry, BaseException | Snooze)
