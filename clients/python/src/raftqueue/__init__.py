"""Client and worker for RaftQueue, a strongly consistent job queue."""

import importlib as _importlib
import typing as _typing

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
from ._sync_client import Client
from ._tasks.enqueued_task import EnqueuedTask
from ._tasks.task_call import TaskCall

if _typing.TYPE_CHECKING:
    from ._resuming.cursor import Cursor
    from ._resuming.step_methods import ConfiguredSteps
    from ._running_job import RunningJob
    from ._tasks.task import Task, current_job, task
    from ._worker import Worker
else:
    # These names are imported on first use, because a blocking producer needs neither their modules nor asyncio and aiohttp.
    # Importing `Worker` loads all of them, so no such import can delay the extension of a lease.
    _LAZY_NAMES = {
        "ConfiguredSteps": "._resuming.step_methods",
        "Cursor": "._resuming.cursor",
        "RunningJob": "._running_job",
        "Task": "._tasks.task",
        "Worker": "._worker",
        "current_job": "._tasks.task",
        "task": "._tasks.task",
    }

    def __getattr__(name: str) -> object:
        if name not in _LAZY_NAMES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = globals()[name] = getattr(_importlib.import_module(_LAZY_NAMES[name], __name__), name)
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})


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
