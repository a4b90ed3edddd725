"""The filter and the outcome of a bulk operation."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, TypedDict, get_args

from .._models import Json
from .._options import strings, timestamp

_Finished = Literal["succeeded", "dead", "cancelled"]
State = Literal["scheduled", "ready", "blocked", "leased", "succeeded", "dead", "cancelled"]
Action = Literal["cancel", "retry", "delete", "move", "return"]


class BulkFilter(TypedDict, total=False):
    type: str
    tags: Sequence[str]
    group: str
    unique_key: str
    parent: str
    created_after: datetime
    created_before: datetime
    failed_after: datetime
    failed_before: datetime
    schedule: str
    ids: Sequence[str]
    worker: str
    payload_contains: str
    error_contains: str


class DeletionFilter(BulkFilter, total=False):
    state: _Finished | Sequence[_Finished]
    holds_group: Literal[True]
    unread_messages: Literal[True]


class ChangeFilter(BulkFilter, total=False):
    state: State | Sequence[State]
    tree: str
    retrying: bool
    holds_group: Literal[True]
    unread_messages: Literal[True]


class CountFilter(ChangeFilter, total=False):
    holds_limit: str


@dataclass(frozen=True)
class JobCount:
    """The number of jobs that match a filter, and the cluster time of that count."""

    count: int
    counted_at: datetime


@dataclass(frozen=True)
class Operation:
    """The numbers of jobs that a bulk operation has matched, has changed, and could not change."""

    matched: int
    changed: int
    skipped: int
    skipped_by: Mapping[str, int] = field(default_factory=dict, hash=False)
    """The skipped jobs by reason, such as `uniqueConflict`. Empty below cluster version 5."""


def queue_filter_json(queue: str, conditions: Mapping[str, Any], allowed: type) -> Json:
    if not queue:
        raise ValueError("A queue is required.")
    converted = {"queue": queue, **filter_json(conditions, allowed)}
    if not set(converted.get("state", ())) <= set(get_args(_Finished)):
        raise ValueError("Only finished jobs can be deleted. Cancel the others first, or purge the queue.")
    return converted


def filter_json(conditions: Mapping[str, Any], allowed: type | None = None) -> Json:
    converted: Json = {}
    for name, value in conditions.items():
        if allowed is not None and name not in allowed.__annotations__:
            raise TypeError(f"{name!r} is not a filter.")
        if value is None:  # A value that is missing by accident must not widen the operation.
            raise TypeError(f"{name} must not be None.")
        if name == "state":
            converted[name] = [value] if isinstance(value, str) else list(value)
        elif name in ("tags", "ids"):
            converted[name.removesuffix("s")] = strings(value)
        else:
            first, _, second = name.partition("_")
            converted[first + second.title()] = timestamp(value) if isinstance(value, datetime) else value
    return converted


def filter_query(conditions: Mapping[str, Any], allowed: type | None = None) -> Json:
    """Converts a filter to query parameters, in which an empty list would vanish and so select every job."""
    converted = filter_json(conditions, allowed)
    if converted.get("state") == []:
        raise ValueError("state must name at least one state, or be None for all of them.")
    if converted.get("id") == []:
        raise ValueError("ids must name at least one job.")
    return {name: str(value).lower() if isinstance(value, bool) else value for name, value in converted.items()}
