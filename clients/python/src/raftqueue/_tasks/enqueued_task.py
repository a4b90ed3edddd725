"""The result of enqueuing a task."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from .._models import EnqueuedJob

_R = TypeVar("_R", covariant=True)


@dataclass(frozen=True)
class EnqueuedTask(EnqueuedJob, Generic[_R]):
    """An enqueued job of a task. Given this object instead of its `id`, `wait_for_result` returns the task's result type."""

    _parse_result: Callable[[Any], _R] = field(repr=False, compare=False)
