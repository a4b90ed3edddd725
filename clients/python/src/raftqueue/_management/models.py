"""Queues and limits as the cluster returns them."""

from dataclasses import dataclass, field
from datetime import timedelta

from .._models import Json
from .._options import Duration


@dataclass(frozen=True)
class Rate:
    """At most `permits` jobs start in any period of `per`, and at most `burst` at once (by default a tenth of `permits`)."""

    permits: int
    per: Duration
    burst: int | None = None


@dataclass(frozen=True, kw_only=True)
class Limit:
    """A named limit. `running` is the number of permits in use, or None if the name ends in `*`."""

    name: str
    concurrency: int | None
    rate: Rate | None
    scope: str
    running: int | None


@dataclass(frozen=True, kw_only=True)
class Queue:
    """A snapshot of a queue.

    Attributes:
        counts: The number of jobs in each state, such as `counts["ready"]`.
        retrying: How many of the scheduled jobs wait for another attempt.
        oldest_ready_age: How long the oldest ready job has been due.
        oldest_group_blocked_age: The longest time for which a job has been blocked by its group.
        held_by: The names of the exhausted limits, each with the number of ready jobs that need it.
        held_groups: How many ordered groups wait at a dead job.
        jobs_with_unread_messages: How many jobs have succeeded with unread messages.
        raw: The queue as the HTTP API returned it, including its `settings`.
    """

    name: str
    paused: bool
    counts: dict[str, int]
    retrying: int
    oldest_ready_age: timedelta
    oldest_group_blocked_age: timedelta
    held_by: dict[str, int]
    held_groups: int = 0
    jobs_with_unread_messages: int = 0
    raw: Json = field(repr=False)


def parse_limit(data: Json) -> Limit:
    rate = data.get("rate")
    return Limit(
        name=data["name"],
        concurrency=data.get("concurrency"),
        rate=Rate(rate["permits"], timedelta(milliseconds=rate["perMs"]), rate.get("burst")) if rate else None,
        scope=data["scope"],
        running=data.get("running"),
    )


def parse_queue(data: Json) -> Queue:
    return Queue(
        name=data["name"],
        paused=data["paused"],
        counts=data["counts"],
        retrying=data["retrying"],
        oldest_ready_age=timedelta(milliseconds=data["oldestReadyAgeMs"]),
        oldest_group_blocked_age=timedelta(milliseconds=data.get("oldestGroupBlockedAgeMs", 0)),
        held_by={held["limit"]: held["jobs"] for held in data["heldBy"]},
        held_groups=data.get("heldGroups", 0),
        jobs_with_unread_messages=data.get("jobsWithUnreadMessages", 0),
        raw=data,
    )
