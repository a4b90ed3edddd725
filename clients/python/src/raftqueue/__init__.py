"""Client and worker for RaftQueue, a strongly consistent job queue."""

from ._client import AsyncClient
from ._errors import (
    AccessDeniedError,
    JobCancelledError,
    JobDeadError,
    JobSuspended,
    NotFoundError,
    OutcomeUnknownError,
    PermanentError,
    QueueFullError,
    QuotaExceededError,
    RaftQueueError,
    RequestFailedError,
    ResultTimeoutError,
    StepError,
    UniqueConflictError,
)
from ._management.bulk import JobCount, Operation
from ._management.events import JobEvent
from ._management.messages import Message, SentMessage
from ._management.models import Limit, Queue, Rate
from ._management.schedules import ScheduleChanges
from ._management.settings import JobDefaults, QueueSettings
from ._middleware.middleware import Middleware
from ._middleware.outgoing_job import OutgoingJob
from ._models import Backfill, BackfillJob, Dependency, EnqueuedJob, Job, JobLog, LogLine, Schedule
from ._options import Backoff, Duration, JobOptions, NewJob, Unique
from ._outcomes import Reschedule, RetryError, Snooze
from ._resuming.cursor import Cursor
from ._resuming.step_methods import ConfiguredSteps
from ._running_job import RunningJob
from ._sync_client import Client
from ._tasks.enqueued_task import EnqueuedTask
from ._tasks.task import Task, current_job, task
from ._tasks.task_call import TaskCall
from ._worker import Worker

__all__ = [
    "AccessDeniedError",
    "AsyncClient",
    "Backfill",
    "BackfillJob",
    "Backoff",
    "Client",
    "ConfiguredSteps",
    "Cursor",
    "Dependency",
    "Duration",
    "EnqueuedJob",
    "EnqueuedTask",
    "Job",
    "JobCancelledError",
    "JobCount",
    "JobDeadError",
    "JobDefaults",
    "JobEvent",
    "JobLog",
    "JobOptions",
    "JobSuspended",
    "Limit",
    "LogLine",
    "Message",
    "Middleware",
    "NewJob",
    "NotFoundError",
    "Operation",
    "OutcomeUnknownError",
    "OutgoingJob",
    "PermanentError",
    "Queue",
    "QueueFullError",
    "QueueSettings",
    "QuotaExceededError",
    "RaftQueueError",
    "Rate",
    "RequestFailedError",
    "Reschedule",
    "ResultTimeoutError",
    "RetryError",
    "RunningJob",
    "Schedule",
    "ScheduleChanges",
    "SentMessage",
    "Snooze",
    "StepError",
    "Task",
    "TaskCall",
    "Unique",
    "UniqueConflictError",
    "Worker",
    "current_job",
    "task",
]
