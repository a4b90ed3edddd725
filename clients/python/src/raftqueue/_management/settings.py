"""The settings of a queue, and their JSON form."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, TypedDict

from .._models import Json
from .._options import JOB_FIELDS, Backoff, Duration, backoff_json, milliseconds, strings
from .models import Rate

Fields = dict[str, tuple[str, Callable[[Any], object] | None]]


class JobDefaults(TypedDict, total=False):
    """The options of the jobs that do not set their own. See `JobOptions`. `lease` is the duration of a lease."""

    type: str | None
    source: str | None
    priority: int | None
    delay: Duration | None
    max_attempts: int | None
    retry: Backoff | None
    expire_after: Duration | None
    keep: Duration | None
    keep_dead: Duration | None
    tags: Sequence[str] | None
    headers: Mapping[str, str] | None
    content_type: str | None
    lease: Duration | None
    timeout: Duration | None
    group: str | None
    limits: Sequence[str] | None


class QueueSettings(TypedDict, total=False):
    """The keyword arguments that configure a queue. None selects a setting's default."""

    defaults: JobDefaults | None
    """The options of the jobs that do not set their own."""
    concurrency: int | None
    """The maximum number of jobs that run at once, across all workers."""
    group_concurrency: int | None
    """The maximum number of jobs of one group that run at once. The default is 1."""
    rate: Rate | None
    """How many jobs may start in a period."""
    max_jobs: int | None
    """The maximum number of unfinished jobs."""
    on_full: Literal["reject", "wait"] | None
    """What happens to an enqueue at `max_jobs`. The default is `reject`."""
    unique_by: Sequence[str] | None
    """JSON pointers to the payload fields from which a job's unique key is derived. Only jobs of one type are duplicates."""
    keep_finished: int | None
    """The maximum number of finished jobs that are retained."""
    dead_letter_queue: str | None
    """The queue to which dead jobs are moved, except those that have a resume state or dependencies, or hold their group."""
    on_dead: Literal["continue", "hold"] | None
    """With `hold`, an ordered group waits at a dead job until it is retried, cancelled or deleted. The default is `continue`."""


def settings_patch(settings: Mapping[str, object]) -> Json:
    """Returns a JSON Merge Patch. A `Rate` or `Backoff` names all of its fields, so that it replaces the previous one."""
    return convert_fields(settings, _SETTINGS, "queue setting")


def without_nulls(fields: Json) -> Json:
    return {name: without_nulls(each) if isinstance(each, dict) else each for name, each in fields.items() if each is not None}


def rate_json(rate: Rate) -> Json:
    return {"permits": rate.permits, "perMs": milliseconds(rate.per), "burst": rate.burst}


def convert_fields(values: Mapping[str, object], fields: Fields, kind: str) -> Json:
    converted = {}
    for key, value in values.items():
        if key not in fields:
            raise TypeError(f"{key!r} is not a {kind}. The names are: {', '.join(fields)}.")
        name, convert = fields[key]
        converted[name] = convert(value) if convert and value is not None else value
    return converted


_DEFAULTS: Fields = {
    **{name: field for name, field in JOB_FIELDS.items() if name in JobDefaults.__annotations__},
    "retry": ("retry", backoff_json),
    "lease": ("leaseMs", milliseconds),
}

_SETTINGS: Fields = {
    "defaults": ("defaults", lambda defaults: convert_fields(defaults, _DEFAULTS, "job default")),
    "concurrency": ("concurrency", None),
    "group_concurrency": ("groupConcurrency", None),
    "rate": ("rate", rate_json),
    "max_jobs": ("maxJobs", None),
    "on_full": ("onFull", None),
    "unique_by": ("uniqueBy", strings),
    "keep_finished": ("keepFinished", None),
    "dead_letter_queue": ("deadLetterQueue", None),
    "on_dead": ("onDead", None),
}
