"""The backend for `django.tasks`."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

from django.db import connections
from django.db.transaction import TransactionManagementError
from django.tasks import Task, TaskResult
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTaskBackend, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.utils import timezone
from django.utils.json import normalize_json

from .._errors import AccessDeniedError
from .._models import Job, Json
from .._options import NewJob, Unique
from .._sync_client import Client
from .._values import convert_checked
from ..outbox import JobOutbox
from ._commit_hooks import after_commit
from ._discovery import find_task
from ._result_ids import new_marker, split_id
from ._results import job_priority, job_source, ready_result, task_result
from ._settings import shared_settings
from ._transactions import find_in_outbox, is_manual, open_transactions, pending_result, send_after_commit

# The task's key replaces the one with which the relay would deduplicate the row.
_OUTBOX_KEY_WINDOW = timedelta(days=7)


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

    def enqueue(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> TaskResult:
        """Returns when the cluster has stored the task. Inside `atomic`, the task is instead sent after the commit."""
        payload, options = self._job(task, args, kwargs)
        queue, settings = task.queue_name, self._settings

        def ready(result_id: str) -> TaskResult:
            return ready_result(task, self.alias, result_id, payload, options["source"])

        def announce() -> None:
            task_enqueued.send(type(self), task_result=result)

        def send() -> None:
            settings.result_ids.remember(result.id, self.client.enqueue(queue, payload, **options).id)
            task_enqueued.send_robust(type(self), task_result=result)

        connection = connections[settings.outbox_database]
        if settings.uses_outbox and (connection.in_atomic_block or is_manual(connection)):
            unique = Unique(new_marker(), window=_OUTBOX_KEY_WINDOW)
            JobOutbox(middleware=settings.middleware).enqueue(connection, queue, payload, unique=unique, **options)
            result = ready(f"{unique.key}.{queue}")
            if is_manual(connection):
                announce()
            else:
                after_commit(connection, lambda: task_enqueued.send_robust(type(self), task_result=result))
        elif any(map(is_manual, [connection, *(transactions := open_transactions())])):
            raise TransactionManagementError("With autocommit off, a task cannot wait for the commit. Set the option 'outbox'.")
        elif not transactions:
            result = ready(self.client.enqueue(queue, payload, **options).id)
            announce()
        else:
            NewJob(payload, **options)  # A job that cannot be serialized must fail while the transaction can still roll back.
            result = ready(settings.result_ids.assign(queue, options))
            send_after_commit(result, send, transactions)
        return result

    def get_job(self, result_id: str) -> Job:
        """Returns a task's job, whose id can differ from the result's. Raises `TaskResultDoesNotExist` if there is none."""
        parts = split_id(result_id)
        job = None if parts and not self._has_queue(parts[1]) else self._settings.result_ids.find(result_id)
        if job is None or not self._has_queue(job.queue):
            raise TaskResultDoesNotExist(result_id)
        return job

    def get_result(self, result_id: str) -> TaskResult:
        """Raises `TaskResultDoesNotExist` if the job is no longer retained, or is not a task in one of the backend's queues.

        Raises `AccessDeniedError` if the token may not read the job's payload and result.
        """
        result_id = str(result_id)
        # A task leaves these places only after the cluster has stored it, so this order cannot miss it.
        if unsent := pending_result(result_id) or self._outbox_result(result_id):
            return replace(unsent)
        job = self.get_job(result_id)
        if job.type is None or (task := find_task(job.type)) is None:
            raise TaskResultDoesNotExist(f"Job {result_id} is not a task of the backend {self.alias!r}.")
        if job.raw.get("payloadHidden"):
            message = f"The token may not read the arguments and the result of job {job.id}."
            raise AccessDeniedError(message, code="forbidden", job_id=job.id)
        return task_result(task, self.alias, job)

    def _has_queue(self, queue: str) -> bool:
        return not self.queues or queue in self.queues

    def _outbox_result(self, result_id: str) -> TaskResult | None:
        if not self._settings.uses_outbox or not (parts := split_id(result_id)) or not self._has_queue(parts[1]):
            return None
        if not (row := find_in_outbox(self._settings.outbox_database, *parts)) or not (task := find_task(row["type"])):
            return None
        task = replace(task, backend=self.alias, queue_name=parts[1])
        return ready_result(task, self.alias, result_id, row["payload"], row["source"])

    def _job(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> tuple[Json, dict[str, Any]]:
        self.validate_task(task)
        if (run_at := task.run_after) is not None and timezone.is_naive(run_at):  # Django allows this if USE_TZ is false.
            run_at = timezone.make_aware(run_at, timezone.get_default_timezone())
        options = self._settings.job_options | self._settings.task_options.get(task.module_path, {})
        options |= {"type": task.module_path, "priority": job_priority(task), "run_at": run_at, "source": job_source(task)}
        return convert_checked({"args": args, "kwargs": kwargs}, normalize_json), options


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
