"""Runs tasks in a worker."""

import inspect
import traceback
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from django.core.exceptions import ImproperlyConfigured
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS, Task, TaskContext, TaskResult, TaskResultStatus, task_backends
from django.tasks.signals import task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json

from .._errors import PermanentError
from .._invocation import Ending, await_ending, call_ending, unwrap
from .._job_run import Handler, JobRun
from .._outcomes import Reschedule, Snooze, deciding_error, is_permanent, result_error
from .._running_job import RunningJob
from .._values import convert_checked
from ._backend import TaskBackend, checked_backend
from ._database import DatabaseMiddleware
from ._discovery import discover_tasks
from ._results import AttemptError, task_arguments, task_result, with_return_value

if TYPE_CHECKING:
    from .._worker import Worker


@dataclass(frozen=True, slots=True, kw_only=True)
class JobContext(TaskContext):
    """The context of a task with `takes_context=True`. `job` provides progress, steps, cursors, waits and cancellation."""

    job: RunningJob


def create_worker(
    backend: str = DEFAULT_TASK_BACKEND_ALIAS, *, queues: str | Sequence[str] | Mapping[str, int] | None = None, **options: Any
) -> "Worker":
    """Returns a worker for the tasks in the `tasks` modules of the installed applications, and in all other imported modules.

    Args:
        backend: An alias in the `TASKS` setting, which provides the connection and the middleware.
        queues: As for `Worker`. The default is the backend's `QUEUES`, with equal weights.
        options: The other arguments of `Worker`, such as `concurrency`.

    Raises:
        ImproperlyConfigured: The backend is not RaftQueue, a queue is not one of its `QUEUES`, or no task was found.
    """
    from .._worker import Worker  # It imports aiohttp, which a web process does not need.

    source = checked_backend(task_backends[backend])
    if queues is None:
        # A single queue has no weight, because the cluster does not prefetch from weighted queues.
        queues = dict.fromkeys(sorted(source.queues), 1) if len(source.queues) > 1 else list(source.queues)
    names = {queues} if isinstance(queues, str) else set(queues)
    if not names or (source.queues and not names <= source.queues):
        raise ImproperlyConfigured(f"A worker needs queues from the QUEUES of the backend {backend!r}, but got {sorted(names)}.")
    if not (tasks := discover_tasks()):
        raise ImproperlyConfigured("No task was found. Declare tasks in the tasks module of an installed application.")
    if unknown := source._settings.task_options.keys() - tasks.keys():
        raise ImproperlyConfigured(f"The option 'tasks' names tasks that were not found: {', '.join(sorted(unknown))}.")
    middleware = [DatabaseMiddleware(), *source._settings.middleware]
    worker = Worker(queues, **source._settings.connection, middleware=middleware, **options)
    for path, task in tasks.items():
        worker.handler(path)(_handler(task, source))
    return worker


def _handler(task: Task, backend: TaskBackend) -> Handler:
    # `task_finished` is sent inside `except`, because Django's logger reads the current exception. A receiver's error is
    # only logged, so that it cannot repeat finished work.
    def run(job: RunningJob) -> Any:
        attempt = _Attempt(task, backend.alias, job)
        try:
            task_started.send(type(backend), task_result=attempt.result)
            value = attempt.checked(call_ending(attempt.call))
        except BaseException as error:
            if failed := attempt.failed(error):
                task_finished.send_robust(type(backend), task_result=failed)
            raise
        if finished := attempt.returned(value):
            task_finished.send_robust(type(backend), task_result=finished)
        return value

    async def run_async(job: RunningJob) -> Any:
        attempt = _Attempt(task, backend.alias, job)
        try:
            await task_started.asend(type(backend), task_result=attempt.result)
            value = attempt.checked(await await_ending(attempt.call))
        except BaseException as error:
            if failed := attempt.failed(error):
                await task_finished.asend_robust(type(backend), task_result=failed)
            raise
        if finished := attempt.returned(value):
            await task_finished.asend_robust(type(backend), task_result=finished)
        return value

    return run_async if inspect.iscoroutinefunction(task.func) else run


class _Attempt:
    def __init__(self, task: Task, alias: str, job: RunningJob) -> None:
        self.result = task_result(task, alias, job)
        self._job = job
        self._run = job._run if isinstance(job._run, JobRun) else None

    def call(self) -> Any:
        if task_arguments(self._job) is None:
            raise PermanentError('The payload of a task must have the form {"args": […], "kwargs": {…}}.')
        task = self.result.task
        context = [JobContext(task_result=self.result, job=self._job)] if task.takes_context else []
        return task.func(*context, *self.result.args, **self.result.kwargs)

    def checked(self, ending: Ending) -> Any:
        """Raises what the worker would find only after `task_finished` has reported a success."""
        if (resumable := self._job._resumable) and resumable.error is not None:
            raise resumable.error
        value = unwrap(ending)
        if failure := self._job._check_return(value):
            raise failure
        return _serializable(value)

    @property
    def _is_interrupted(self) -> bool:
        """Whether the attempt has ended without the function, by a timeout, a lost lease or a shutdown."""
        if self._run and (self._run.lost or self._job._is_aborted):
            return True
        return self._job.cancelled and not self._job.cancel_requested

    def returned(self, value: object) -> TaskResult | None:
        """Returns None if the task will run again."""
        if self._is_interrupted:
            return self.failed(TimeoutError())
        if isinstance(value, Reschedule | Snooze) or (self._job._resumable and self._job._resumable.is_suspended):
            return None
        return with_return_value(replace(self.result, status=TaskResultStatus.SUCCESSFUL, finished_at=timezone.now()), value)

    def failed(self, error: BaseException) -> TaskResult | None:
        """Returns None if the task will run again."""
        job, error = self._job, deciding_error(error)
        if self._run and job._is_aborted and not self._run.lost:  # The job is released, which uses no attempt.
            return None
        if self._is_interrupted:
            error = TimeoutError("The task timed out or lost its lease.")
        elif job._resumable and job._resumable.error is not None:
            error = job._resumable.error
        elif job._resumable and job._resumable.is_suspended:
            return None
        if not (is_permanent(error) or job.cancel_requested or job.attempt >= job._attempt_limit):
            return None
        if isinstance(error, _InvalidResultError):
            error = error.original
        path = f"{type(error).__module__}.{type(error).__qualname__}"
        if "<locals>" in path:  # A class that a function defines cannot be imported.
            path = "builtins.Exception"
        text = "".join(traceback.format_exception(error))
        errors = [*self.result.errors, AttemptError(exception_class_path=path, traceback=text)]
        return replace(self.result, status=TaskResultStatus.FAILED, finished_at=timezone.now(), errors=errors)


class _InvalidResultError(PermanentError):
    """Prevents a retry, but is reported as the original exception, as Django's own backends report it."""

    def __init__(self, original: Exception) -> None:
        super().__init__("".join(traceback.format_exception_only(original) + traceback.format_exception(original)).strip())
        self.original = original


def _serializable(value: object) -> Any:
    if isinstance(value, Reschedule | Snooze):
        return value
    try:
        value = convert_checked(value, normalize_json, "result")
    except (TypeError, ValueError, RecursionError) as error:
        raise _InvalidResultError(error) from None
    if rejection := result_error(value):
        raise rejection
    return value
