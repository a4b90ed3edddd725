"""Presents a job as a `TaskResult`."""

import pkgutil
import re
from bisect import bisect_right
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from django.conf import settings
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.utils import timezone

from .._models import Job, Json
from .._options import timestamp
from ._result_ids import result_id_of

# The lowest Django priority of each job priority from 1 to 9. Small and round numbers, which are the usual ones, stay distinct.
_PRIORITY_THRESHOLDS = (1, 2, 3, 5, 10, 25, 50, 75, 100)

_SOURCE = re.compile(r"django\.tasks at (\d{4}-\d\d-\d\dT[\d:.]{12}\+00:00) with priority (-?(?:100|\d\d?))")

_STATUSES = {
    "leased": TaskResultStatus.RUNNING,
    "succeeded": TaskResultStatus.SUCCESSFUL,
    "dead": TaskResultStatus.FAILED,
    "cancelled": TaskResultStatus.FAILED,
}

# A worker reports an exception as "module.Class: message", followed by the traceback.
_EXCEPTION_CLASS = re.compile(r"([\w.]+)(?=[:\n].*Traceback \(most recent call last\):)", re.DOTALL)


class AttemptError(TaskError):
    """Unlike its base class, it also finds an exception class that is nested in another class."""

    __slots__ = ()

    @property
    def exception_class(self) -> type[BaseException]:
        found = pkgutil.resolve_name(self.exception_class_path)
        if not isinstance(found, type) or not issubclass(found, BaseException):
            raise ValueError(f"{self.exception_class_path!r} does not reference a valid exception.")
        return found


def job_priority(task: Task) -> int | None:
    """Returns None for Django's default, which must not override the queue's."""
    return bisect_right(_PRIORITY_THRESHOLDS, task.priority) if task.priority else None


def job_source(task: Task) -> str:
    """Records the values that must be the same in every result of a task. A header would replace the queue's default headers."""
    return f"django.tasks at {timestamp(datetime.now(UTC))} with priority {int(task.priority)}"


def _parse_source(source: str, default_time: datetime, default_priority: int) -> tuple[datetime, int]:
    match = _SOURCE.fullmatch(source)
    return (datetime.fromisoformat(match[1]), int(match[2])) if match else (default_time, default_priority)


def ready_result(task: Task, alias: str, result_id: str, payload: Json, source: str) -> TaskResult:
    enqueued_at, priority = _parse_source(source, datetime.now(UTC), task.priority)
    return TaskResult(
        task=task if priority == task.priority else replace(task, priority=priority),
        id=result_id,
        status=TaskResultStatus.READY,
        enqueued_at=_django_time(enqueued_at),
        started_at=None,
        last_attempted_at=None,
        finished_at=None,
        backend=alias,
        errors=[],
        worker_ids=[],
        **payload,
    )


def task_arguments(job: Job) -> tuple[list[Any], Json] | None:
    """Returns the positional and keyword arguments, or None if the payload does not have that form."""
    payload = {} if job.payload is None else job.payload
    if not isinstance(payload, dict) or payload.keys() - {"args", "kwargs"}:
        return None
    args, kwargs = payload.get("args", []), payload.get("kwargs", {})
    return (args, kwargs) if isinstance(args, list) and isinstance(kwargs, dict) else None


def task_result(task: Task, alias: str, job: Job) -> TaskResult:
    args, kwargs = task_arguments(job) or ([], {})
    # A release uses no attempt. A manual retry starts the numbers over, so later entries replace earlier ones.
    entries = {entry["attempt"]: entry for entry in job.raw["attempts"] if entry["outcome"] != "released"}
    attempts = [entries.get(number, {}) for number in range(1, job.attempt + 1)]
    starts = [datetime.fromisoformat(attempt["startedAt"]) for attempt in attempts if attempt]
    enqueued_at, priority = _parse_source(job.raw.get("source", ""), job.created_at, (0, *_PRIORITY_THRESHOLDS)[job.priority])
    result = TaskResult(
        task=replace(task, backend=alias, queue_name=job.queue, priority=priority),
        id=result_id_of(job),
        status=_STATUSES.get(job.state, TaskResultStatus.READY),
        enqueued_at=_django_time(enqueued_at),
        started_at=_django_time(min(starts, default=None)),
        last_attempted_at=_django_time(max(starts, default=None)),
        finished_at=_django_time(job.finished_at),
        args=args,
        kwargs=kwargs,
        backend=alias,
        errors=_errors(job, attempts),
        worker_ids=[attempt.get("worker", "") for attempt in attempts],
    )
    return with_return_value(result, job.result)


def with_return_value(result: TaskResult, value: object) -> TaskResult:
    object.__setattr__(result, "_return_value", value)  # Django's own backends also have no other way.
    return result


def _django_time(time: datetime | None) -> datetime | None:
    return time if time is None or settings.USE_TZ else timezone.make_naive(time, timezone.get_default_timezone())


def _errors(job: Job, attempts: list[Json]) -> list[TaskError]:
    errors = [_attempt_error(attempt) for attempt in attempts if attempt.get("outcome") in ("failed", "expired")]
    # A job that moves to a dead letter queue leaves a cancelled original, which keeps the reason for its death.
    has_died = job.state == "dead" or (job.state == "cancelled" and job.raw.get("movedTo") and job.reason)
    if job.state == "cancelled" and not has_died:
        errors.append(TaskError(exception_class_path="raftqueue.JobCancelledError", traceback="The job was cancelled."))
    elif has_died and not errors:
        errors.append(TaskError(exception_class_path="raftqueue.JobDeadError", traceback=job.error or str(job.reason)))
    return errors


def _attempt_error(attempt: Json) -> TaskError:
    text: str = attempt.get("error") or attempt["outcome"]
    if match := _EXCEPTION_CLASS.match(text):
        path = match[1] if "." in match[1] else f"builtins.{match[1]}"
    else:
        path = "builtins.TimeoutError" if attempt["outcome"] == "expired" else "builtins.Exception"
    return AttemptError(exception_class_path=path, traceback=f"{text}\n" if match else text)
