"""Creates the external jobs of a run, so that each of them represents one event of one job."""

import contextlib
import hashlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import timedelta

from .._errors import RaftQueueError
from .._leasing.outcome_action import OutcomeAction, invalid_result, outcome_action
from .._models import Job, Json
from .._options import ENCODING_ERRORS, JobOptions, encode, job_json, milliseconds
from .run_control import RunControl
from .state import StateError

# An event that arrives long before the handler waits for it must still be there.
_KEEP = timedelta(days=14)

_MAX_KEY_BYTES = 256


@dataclass
class Event:
    name: str
    queue: str
    job: Json
    has_explicit_timeout: bool
    id: str = ""


class Events:
    def __init__(self, control: RunControl, expired_ids: set[str]) -> None:
        self._control = control
        self._expired_ids = expired_ids
        self._by_key: dict[tuple[str, str], Event] = {}

    @contextlib.contextmanager
    def creating(
        self, parent: Job, name: str, queue: str | None, payload: object, shared: bool, options: JobOptions
    ) -> Iterator[Event]:
        """Surrounds the step that creates an event, even if that is replayed. The caller sets the event's `id`."""
        with self._control.transaction():
            if self._control.error is not None:
                self._control.raise_if_ended()
            job = _external_job(parent, name, payload, shared, options)
            event = Event(name, parent.queue if queue is None else queue, job, has_explicit_timeout="expire_after" in options)
            key = event.queue, event.job["unique"]["key"]
            if (earlier := self._by_key.get(key)) and earlier.name != name and earlier.id not in self._expired_ids:
                raise StateError(
                    f"The events {earlier.name!r} and {name!r} have the same unique key, so a repeated request would complete "
                    f'both. Give each its own key: unique=f"{{order}}:{name}"'
                )
            self._by_key[key] = event
        try:
            yield event
        except BaseException:
            self._by_key.pop(key, None)
            raise

    async def enqueue(self, event: Event) -> str:
        """Returns the external job's id. It must run on the worker's event loop."""
        control = self._control
        if not event.has_explicit_timeout:
            control.warn_in_both_logs(
                f"The event {event.name!r} has no timeout, so the wait may never end. asyncio.wait_for and other timers do not "
                "limit it. Pass expire_after, which can be None if the event needs no timeout of its own."
            )
        try:
            enqueued = await control.run.enqueue(event.queue, encode(event.job))
        except RaftQueueError as error:
            if outcome_action(invalid_result(error)) is OutcomeAction.FAIL_PERMANENTLY:
                control.reject(f"The event {event.name!r} was rejected: {error}")
            raise
        holder = f"Job {enqueued['id']} holds the unique key of the event {event.name!r}"
        if not enqueued.get("external"):
            control.reject(f"{holder}, but is not external. Use another key or queue.")
        if enqueued.get("duplicate") and "parent" in event.job and enqueued.get("parent") != event.job["parent"]:
            control.reject(
                f"{holder}, but this job did not create it. If it is obsolete, run `raftqueue job cancel {enqueued['id']}` and "
                "retry this job. Pass shared=True if several jobs wait for the same event."
            )
        return str(enqueued["id"])


def _external_job(parent: Job, name: str, payload: object, shared: bool, options: JobOptions) -> Json:
    if "external" in options:
        raise StateError(f"The job of the event {name!r} is always external, so do not pass that option.")
    if options.get("timeout") is not None:
        raise StateError(f"The event {name!r} has no attempts for timeout to limit. Its timeout is expire_after.")
    try:
        job: Json = json.loads(encode({"keepMs": milliseconds(_KEEP), **job_json(payload, options), "external": True}))
    except ENCODING_ERRORS as error:
        raise StateError(f"The event {name!r} is not valid: {error}") from None
    if shared:
        if "unique" not in job:
            raise StateError(f'The shared event {name!r} needs a unique key by which other jobs find it: unique="order-42"')
        return job
    if "unique" not in job:  # A queue's `uniqueBy` would otherwise derive the same key for the events of different jobs.
        key = f"{parent.id}:{parent.runs}:{name}"
        if len(key.encode()) > _MAX_KEY_BYTES:
            key = f"{parent.id}:{parent.runs}:{hashlib.sha256(name.encode()).hexdigest()}"
        job["unique"] = {"key": key}
    if job["unique"].get("onConflict") == "replace":
        raise StateError(f"The event {name!r} could replace the event of another job. Omit on_conflict, or pass shared=True.")
    return job | {"parent": parent.id, "parentRevision": parent.raw.get("revision", 0)}
