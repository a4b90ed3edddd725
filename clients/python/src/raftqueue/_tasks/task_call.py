"""A task with its arguments."""

import json
from collections.abc import Callable, Mapping
from typing import Any, Generic, TypeVar, Unpack

from .._models import EnqueuedJob, Json
from .._options import JobOptions, NewJob, encode, job_json
from .enqueued_task import EnqueuedTask

_R = TypeVar("_R", covariant=True)


class TaskCall(NewJob, Generic[_R]):
    """A job that `Task.bind` has prepared. It takes the place of a queue and a payload, or of a `NewJob`.

    Attributes:
        queue: The task's queue.
    """

    def __init__(self, queue: str, job: Json, parse_result: Callable[[Any], _R]) -> None:
        self.queue = self._queue = queue
        self._encoded = encode(job)
        self._parse_result = parse_result

    @property
    def payload(self) -> Json:
        """The arguments by name, as JSON values."""
        payload: Json = json.loads(self._encoded)["payload"]
        return payload

    def with_options(self, **options: Unpack[JobOptions]) -> "TaskCall[_R]":
        """Returns a copy in which these options replace the task's. An option that is None is left as it is."""
        return TaskCall(*resolve(self, None, options), self._parse_result)


def resolve(target: str | TaskCall[Any], payload: object, options: Mapping[str, object]) -> tuple[str, Json]:
    """Returns the queue and the job that the arguments of an enqueue describe."""
    if isinstance(target, str):
        return target, job_json(payload, options)
    if not isinstance(target, TaskCall):
        raise TypeError(f"Expected the name of a queue or the result of a task's bind method, but got {target!r}.")
    if payload is not None or options.get("type") is not None:
        raise TypeError("A task determines the payload and the type of its jobs.")
    job, overrides = json.loads(target._encoded), job_json(None, options)
    if "delayMs" in overrides or "runAt" in overrides:  # They are two forms of one option.
        job.pop("delayMs", None)
        job.pop("runAt", None)
    return target.queue, job | overrides


def typed(target: str | NewJob, job: EnqueuedJob) -> EnqueuedJob:
    """Adds the type of the task's result to the result of an enqueue."""
    if not isinstance(target, TaskCall):
        return job
    return EnqueuedTask(job.id, job.state, job.duplicate, job.replaced, target._parse_result)
