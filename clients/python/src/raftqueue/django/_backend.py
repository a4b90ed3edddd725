"""The backend for `django.tasks`."""

from collections.abc import Mapping, Sequence
from typing import Any

from django.db import connections
from django.db.transaction import TransactionManagementError
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTask, InvalidTaskBackend, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.utils import timezone
from django.utils.json import normalize_json

from .._errors import AccessDeniedError, NotFoundError
from .._models import Json
from .._sync_client import Client
from ..outbox import JobOutbox
from ._discovery import find_task
from ._results import task_result
from ._settings import shared_settings

_PRIORITIES = range(10)


class TaskBackend(BaseTaskBackend):
    """Stores each task as a job whose type is the task's `module_path`, and whose payload is `{"args": […], "kwargs": {…}}`.

    Its methods raise the errors of `Client` if the cluster is unavailable or rejects a request.

    Raises:
        ImproperlyConfigured: `OPTIONS` has an unknown key.
    """

    supports_async_task = True
    supports_defer = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: Mapping[str, Any]) -> None:
        super().__init__(alias, params)
        self._settings = shared_settings(alias, self.options)

    @property
    def client(self) -> Client:
        """The process's client for this backend, for what `django.tasks` lacks, such as schedules and cancelling."""
        return self._settings.client

    def validate_task(self, task: Task) -> None:
        """Raises `InvalidTask` if Django rejects the task, or if its priority is not between 0 and 9."""
        super().validate_task(task)
        # Scaling Django's 201 priorities to 10 would silently make different priorities equal.
        if task.priority not in _PRIORITIES:
            raise InvalidTask(f"RaftQueue supports priorities from 0 to 9, but {task.module_path} has {task.priority}.")

    def enqueue(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> TaskResult:
        """Returns when the cluster has stored the task, whether or not a database transaction is open."""
        payload, options = self._job(task, args, kwargs)
        result = TaskResult(
            task=task,
            id=self.client.enqueue(task.queue_name, payload, **options).id,
            status=TaskResultStatus.READY,
            enqueued_at=timezone.now(),
            started_at=None,
            last_attempted_at=None,
            finished_at=None,
            backend=self.alias,
            errors=[],
            worker_ids=[],
            **payload,
        )
        task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> TaskResult:
        """Raises `TaskResultDoesNotExist` if the job is no longer retained, or is not a task in one of the backend's queues.

        Raises `AccessDeniedError` if the token may not read the job's payload and result.
        """
        try:
            job = self.client.get_job(result_id)
        except (NotFoundError, ValueError) as error:
            raise TaskResultDoesNotExist(result_id) from error
        if (self.queues and job.queue not in self.queues) or job.type is None or (task := find_task(job.type)) is None:
            raise TaskResultDoesNotExist(f"Job {result_id} is not a task of the backend {self.alias!r}.")
        if job.raw.get("payloadHidden"):
            message = f"The token may not read the arguments and the result of job {job.id}."
            raise AccessDeniedError(message, code="forbidden", job_id=job.id)
        return task_result(task, self.alias, job)

    def _job(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> tuple[Json, dict[str, Any]]:
        self.validate_task(task)
        if (run_at := task.run_after) is not None and timezone.is_naive(run_at):  # Django allows this if USE_TZ is false.
            run_at = timezone.make_aware(run_at, timezone.get_default_timezone())
        priority = int(task.priority) or None  # 0 is Django's default, which must not override the queue's.
        options = {**self._settings.job_options, "type": task.module_path, "priority": priority, "run_at": run_at}
        return normalize_json({"args": args, "kwargs": kwargs}), options


def checked_backend(backend: BaseTaskBackend) -> TaskBackend:
    if not isinstance(backend, TaskBackend):
        raise InvalidTaskBackend(f"The backend {backend.alias!r} is not a raftqueue.django.TaskBackend.")
    return backend


def enqueue_in_transaction(task: Task, /, *args: Any, **kwargs: Any) -> None:
    """Enqueues a task if and only if the current database transaction commits, by writing it to the outbox table.

    The task has no id until `raftqueue relay` forwards it, so there is no `TaskResult` and no `task_enqueued` signal.

    Raises:
        TransactionManagementError: The backend's `outbox_database` is not in a transaction.
        InvalidTaskBackend: The task's backend is not RaftQueue.
    """
    backend = checked_backend(task.get_backend())
    connection = connections[backend._settings.outbox_database]
    if connection.get_autocommit():
        raise TransactionManagementError(f"The database {connection.alias!r} is not in a transaction. Use transaction.atomic().")
    payload, options = backend._job(task, args, kwargs)
    JobOutbox(middleware=backend._settings.middleware).enqueue(connection, task.queue_name, payload, **options)
