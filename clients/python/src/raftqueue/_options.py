"""The options of a new job, and their JSON form."""

import base64
import json
import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, TypedDict, Unpack

from ._models import Json
from ._values import convert_checked

Duration = timedelta | float
"""A `timedelta`, or a number of seconds."""

ENCODING_ERRORS = (TypeError, ValueError, RecursionError)

_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))


@dataclass(frozen=True)
class Unique:
    """Allows only one job with this key in a queue.

    Attributes:
        until: How long the job holds the key. The default is `window` if `window` is set, and otherwise `finished`.
        on_conflict: What happens if another job holds the key. The default, `return`, returns that job as a duplicate. With
            `replace`, the latest version runs last: it updates a waiting job or, except with a window, runs after a running one.
        max_delay: With `replace`, the job is due no later than this long after its creation or the end of its latest run.
    """

    key: str
    until: Literal["leased", "finished", "window"] | None = None
    window: Duration | None = None
    on_conflict: Literal["return", "reject", "replace"] | None = None
    max_delay: Duration | None = None


@dataclass(frozen=True)
class Backoff:
    """The delay between attempts. The defaults are `exponential`, from 5 seconds up to an hour, with a jitter of 0.2."""

    strategy: Literal["exponential", "linear", "fixed"] | None = None
    base: Duration | None = None
    max: Duration | None = None
    jitter: float | None = None


class JobOptions(TypedDict, total=False):
    """The keyword arguments that describe a new job. An option that is absent or None has the queue's default."""

    type: str | None
    """Selects the worker's handler."""
    priority: int | None
    """From 0 to 9. Higher priorities run first."""
    delay: Duration | None
    """How long to wait before the job can run."""
    run_at: datetime | None
    """The earliest time at which the job can run, as an alternative to `delay`. It must have a time zone."""
    unique: str | Unique | None
    """A key that only one unfinished job of the queue may have, or a `Unique` with more settings."""
    group: str | None
    """Jobs of the same group run one at a time, in order."""
    limits: Sequence[str] | None
    """The names of the rate and concurrency limits that apply to the job."""
    max_attempts: int | None
    """The number of attempts after which the job is dead."""
    retry: Backoff | None
    """The delay between attempts."""
    timeout: Duration | None
    """The maximum duration of one attempt."""
    expire_after: Duration | None
    """The job dies if it has not started this long after it became due."""
    keep: Duration | None
    """How long the job is retained after it succeeded or was cancelled."""
    keep_dead: Duration | None
    """How long the job is retained after it died. By default, a job that failed stays until it is retried or deleted."""
    depends_on: Sequence[str] | None
    """The ids of jobs that must succeed first. `#name` refers to an earlier job with that `ref`."""
    on_dependency_failure: Literal["die", "run"] | None
    """What happens if a dependency dies or is cancelled."""
    ref: str | None
    """The name by which later jobs of the same `enqueue_many` or `wait_for_jobs` call, or later `then` jobs, refer to it."""
    external: bool | None
    """The job is never leased. It waits for `complete_job`, for at most `expire_after`."""
    tags: Sequence[str] | None
    """Labels by which jobs can be filtered."""
    headers: Mapping[str, str] | None
    """Metadata for the worker."""
    source: str | None
    """Identifies the producer."""
    content_type: str | None
    """The media type of a `bytes` payload."""
    state: Literal["dead"] | None
    """Stores a job that has already died elsewhere."""
    error: str | None
    """The error of a job whose `state` is `dead`."""


class NewJob:
    """A job for `enqueue_many` or `wait_for_jobs`. It takes the payload and options of `enqueue`, and serializes them now."""

    _queue: str | None = None

    def __init__(self, payload: Any = None, **options: Unpack[JobOptions]) -> None:
        self._encoded = encode(job_json(payload, options))

    def _encoded_for(self, queue: str) -> bytes:
        if self._queue not in (None, queue):
            raise ValueError(f"The task belongs to the queue {self._queue!r}, and not to {queue!r}.")
        return self._encoded


def encode(value: object, name: str = "") -> bytes:
    """Raises one of `ENCODING_ERRORS` if data would be lost. `name` begins the path in its message."""
    return convert_checked(value, _to_json, name)


def _to_json(value: object) -> bytes:
    return _ENCODER.encode(value).encode()


def encode_list(name: str, items: Sequence[bytes]) -> bytes:
    return b'{"%b":[%b]}' % (name.encode(), b",".join(items))


def without_none(fields: Json) -> Json:
    return {name: value for name, value in fields.items() if value is not None}


def is_duration(value: object) -> bool:
    return isinstance(value, timedelta) or (isinstance(value, int | float) and type(value) is not bool and math.isfinite(value))


def seconds(duration: Duration) -> float:
    return duration.total_seconds() if isinstance(duration, timedelta) else float(duration)


def milliseconds(duration: Duration | None) -> int | None:
    return None if duration is None else round(seconds(duration) * 1000)


def timestamp(time: datetime) -> str:
    if time.utcoffset() is None:
        raise ValueError(f"{time} has no time zone. Use an aware datetime, such as datetime.now(UTC).")
    return time.astimezone(UTC).isoformat(timespec="milliseconds")


def payload_json(payload: object) -> Json:
    if isinstance(payload, bytes | bytearray | memoryview):
        return {"payloadBase64": base64.b64encode(payload).decode()}
    return {"payload": payload}


def replacement_json(payload: object) -> Json:
    """Like `payload_json`, but rejects None, for which the server would keep the current payload."""
    if payload is None:
        raise TypeError("None cannot replace a payload. Omit it, or use a value such as {}.")
    return payload_json(payload)


def job_json(payload: object, options: Mapping[str, object]) -> Json:
    job = {} if payload is None else payload_json(payload)
    for option, value in options.items():
        if option not in JOB_FIELDS:
            raise TypeError(f"{option!r} is not a job option. The options are: {', '.join(JOB_FIELDS)}.")
        name, convert = JOB_FIELDS[option]
        if value is not None:
            job[name] = convert(value) if convert else value
    return job


def _unique(unique: str | Unique) -> Json:
    if isinstance(unique, str):
        return {"key": unique}
    until = unique.until or (None if unique.window is None else "window")
    return without_none(
        {
            "key": unique.key,
            "until": until,
            "windowMs": milliseconds(unique.window),
            "onConflict": unique.on_conflict,
            "maxDelayMs": milliseconds(unique.max_delay),
        }
    )


def backoff_json(retry: Backoff) -> Json:
    durations = {"baseMs": milliseconds(retry.base), "maxMs": milliseconds(retry.max)}
    return {"backoff": retry.strategy, **durations, "jitter": retry.jitter}


def strings(values: Sequence[str]) -> list[str]:
    if isinstance(values, str):
        raise TypeError(f"Expected a list of strings, but got the string {values!r}.")
    return list(values)


JOB_FIELDS: dict[str, tuple[str, Callable[[Any], object] | None]] = {
    "type": ("type", None),
    "priority": ("priority", None),
    "delay": ("delayMs", lambda delay: milliseconds(max(seconds(delay), 0))),
    "run_at": ("runAt", timestamp),
    "unique": ("unique", _unique),
    "group": ("group", None),
    "limits": ("limits", strings),
    "max_attempts": ("maxAttempts", None),
    "retry": ("retry", lambda retry: without_none(backoff_json(retry))),
    "timeout": ("timeoutMs", milliseconds),
    "expire_after": ("expireAfterMs", milliseconds),
    "keep": ("keepMs", milliseconds),
    "keep_dead": ("keepDeadMs", milliseconds),
    "depends_on": ("dependsOn", strings),
    "on_dependency_failure": ("onDependencyFailure", None),
    "ref": ("ref", None),
    "external": ("external", None),
    "tags": ("tags", strings),
    "headers": ("headers", dict),
    "source": ("source", None),
    "content_type": ("contentType", None),
    "state": ("state", None),
    "error": ("error", None),
}
