"""The exceptions that the clients and the worker raise."""

from collections.abc import Sequence
from typing import Any

from ._models import Job


class RaftQueueError(Exception):
    """The base class of all errors that a request or a job's result can cause.

    Attributes:
        code: The API's error code, such as `queue_full`, or `unreachable` if no node responded.
        status: The HTTP status of the last response, or 0 if there was none.
        job_id: The job that the error is about, if any.
        pointers: The JSON pointers of the request's invalid fields.
    """

    def __init__(
        self, message: str, *, code: str = "", status: int = 0, job_id: str | None = None, pointers: Sequence[str] = ()
    ) -> None:
        super().__init__(message)
        self.code = code
        self.status = status
        self.job_id = job_id
        self.pointers = pointers


class RequestFailedError(RaftQueueError):
    """The request failed, and nothing was applied."""


class AccessDeniedError(RequestFailedError):
    """The token is missing, expired or revoked (`unauthorized`), or lacks a role or a queue (`forbidden`)."""


class NotFoundError(RequestFailedError):
    """The job, queue, limit or schedule does not exist, or is no longer retained."""


class QueueFullError(RequestFailedError):
    """The queue has reached its `maxJobs` setting."""


class QuotaExceededError(RequestFailedError):
    """The request would exceed a quota of its queue."""


class UniqueConflictError(RequestFailedError):
    """The job `job_id` holds the unique key, and `on_conflict` was `reject` or that job cannot accept the replacement."""


class OutcomeUnknownError(RaftQueueError):
    """The request may have been applied. A repeated enqueue is safe only with an idempotency key or a unique key."""


class _FinishedJobError(RaftQueueError):
    def __init__(self, message: str, job: Job) -> None:
        super().__init__(message, job_id=job.id)
        self.job = job

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.job)


class JobDeadError(_FinishedJobError):
    """The awaited job failed permanently. `job.error` and `job.reason` say why."""


class JobCancelledError(_FinishedJobError):
    """The awaited job was cancelled."""


class ResultTimeoutError(RaftQueueError, TimeoutError):
    """The awaited job did not finish in time. The job itself is not affected."""


class PermanentError(Exception):
    """Raise this in a handler to make the job dead without further attempts, or in a step to make its error final.

    Attributes:
        details: A JSON value that the handler receives as `StepError.details` if a step raises this error.
    """

    details: Any = None

    def __init__(self, *args: object, details: Any = None) -> None:
        super().__init__(*args)
        if details is not None:
            self.details = details


class StepError(Exception):
    """The final error of a step, which is the same in every run. If it leaves the handler, even as a cause, the job is dead.

    Attributes:
        step: The step's name.
        type: The name of the original exception's class, without its module.
        message: The first 1,000 characters of the original exception's message.
        details: The `details` of a `PermanentError`, as JSON returns them, or None.
    """

    def __init__(self, step: str, type: str, message: str, details: Any = None) -> None:
        super().__init__(step, type, message, details)
        self.step = step
        self.type = type
        self.message = message
        self.details = details

    def __str__(self) -> str:
        return f"The step {self.step!r} failed: {self.type}: {self.message}"


class JobSuspended(BaseException):
    """Unwinds a handler whose run has ended: the job waits or sleeps, a step has failed the attempt, or the worker is stopping.

    Let it propagate. Catching it does not change how the run ends.
    """


def native_field(error: BaseException, name: str, owner: type = BaseException) -> Any:
    """Reads a field of a built-in class without running a subclass's code. Returns None for an instance of another class."""
    return vars(owner)[name].__get__(error) if issubclass(type(error), owner) else None


def is_rejection(error: RaftQueueError) -> bool:
    """Returns whether a node refused the request for a reason that does not pass with time."""
    return 400 <= error.status < 500 and error.status != 429 and error.code != "invalid_response"
