"""The filter and the outcome of a bulk operation."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, TypedDict, get_args

from .._models import Json
from .._options import strings, timestamp

_Finished = Literal["succeeded", "dead", "cancelled"]


class BulkFilter(TypedDict, total=False):
    type: str
    tags: Sequence[str]
    group: str
    unique_key: str
    parent: str
    created_after: datetime
    created_before: datetime
    worker: str
    payload_contains: str
    error_contains: str


class DeletionFilter(BulkFilter, total=False):
    state: _Finished | Sequence[_Finished]
    holds_group: Literal[True]
    unread_messages: Literal[True]


@dataclass(frozen=True)
class Operation:
    """The numbers of jobs that a bulk operation has matched, has changed, and could not change."""

    matched: int
    changed: int
    skipped: int


def filter_json(queue: str, conditions: Mapping[str, Any], allowed: type) -> Json:
    if not queue:
        raise ValueError("A queue is required.")
    converted: Json = {"queue": queue}
    for name, value in conditions.items():
        if name not in allowed.__annotations__:
            raise TypeError(f"{name!r} is not a filter.")
        if value is None:  # A value that is missing by accident must not widen the operation.
            raise TypeError(f"{name} must not be None.")
        if name == "state":
            converted[name] = [value] if isinstance(value, str) else list(value)
            if not set(converted[name]) <= set(get_args(_Finished)):
                raise ValueError("Only finished jobs can be deleted. Cancel the others first, or purge the queue.")
        elif name == "tags":
            converted["tag"] = strings(value)
        else:
            first, _, second = name.partition("_")
            converted[first + second.title()] = timestamp(value) if isinstance(value, datetime) else value
    return converted
