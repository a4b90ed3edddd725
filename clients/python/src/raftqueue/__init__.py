"""Client and worker for RaftQueue, a strongly consistent job queue."""

from ._client import AsyncClient
from ._errors import (
    AccessDeniedError,
    JobCancelledError,
    JobDeadError,
    NotFoundError,
    OutcomeUnknownError,
    QueueFullError,
    QuotaExceededError,
    RaftQueueError,
    RequestFailedError,
    ResultTimeoutError,
    UniqueConflictError,
)
from ._models import Dependency, EnqueuedJob, Job, JobLog, LogLine, Schedule
from ._options import Backoff, Duration, JobOptions, NewJob, Unique
from ._running_job import PermanentError, Reschedule, RetryError, RunningJob
from ._sync_client import Client
from ._worker import Worker

__all__ = [
    "AccessDeniedError",
    "AsyncClient",
    "Backoff",
    "Client",
    "Dependency",
    "Duration",
    "EnqueuedJob",
    "Job",
    "JobCancelledError",
    "JobDeadError",
    "JobLog",
    "JobOptions",
    "LogLine",
    "NewJob",
    "NotFoundError",
    "OutcomeUnknownError",
    "PermanentError",
    "QueueFullError",
    "QuotaExceededError",
    "RaftQueueError",
    "RequestFailedError",
    "Reschedule",
    "ResultTimeoutError",
    "RetryError",
    "RunningJob",
    "Schedule",
    "Unique",
    "UniqueConflictError",
    "Worker",
]
