"""The methods of `AsyncClient` that manage schedules."""

import re
from collections.abc import AsyncIterator
from datetime import datetime
from typing import Any, Literal, TypedDict, Unpack

from .._errors import AccessDeniedError, RequestFailedError
from .._models import Backfill, EnqueuedJob, Json, Schedule, parse_backfill, parse_enqueued, parse_schedule
from .._options import Duration, JobOptions, encode, milliseconds, replacement_json, timestamp, without_none
from .._tasks.task_call import TaskCall, resolve
from .._transport import path_of
from .requests import Requests
from .settings import Fields, convert_fields


class ScheduleChanges(TypedDict, total=False):
    """The keyword arguments of `update_schedule`, which mean the same as in `put_schedule`. None removes a setting."""

    queue: str
    payload: Any
    cron: str | None
    every: Duration | None
    every_months: int | None
    time_zone: str | None
    day_match: Literal["either", "both"] | None
    start_at: datetime | None
    end_at: datetime | None
    missed: Literal["one", "skip", "all"] | None
    overlap: Literal["allow", "skip"] | None


_SETTINGS: Fields = {
    "cron": ("cron", None),
    "every": ("everyMs", milliseconds),
    "every_months": ("everyMonths", None),
    "time_zone": ("timeZone", None),
    "day_match": ("dayMatch", None),
    "start_at": ("startAt", timestamp),
    "end_at": ("endAt", timestamp),
    "missed": ("missed", None),
    "overlap": ("overlap", None),
}


class Schedules(Requests):
    async def put_schedule(
        self,
        name: str,
        queue: str | TaskCall[Any],
        payload: Any = None,
        *,
        cron: str | None = None,
        every: Duration | None = None,
        every_months: int | None = None,
        time_zone: str | None = None,
        day_match: Literal["either", "both"] | None = None,
        start_at: datetime | None = None,
        end_at: datetime | None = None,
        missed: Literal["one", "skip", "all"] | None = None,
        overlap: Literal["allow", "skip"] | None = None,
        if_match: str | None = None,
        create_only: bool = False,
        **options: Unpack[JobOptions],
    ) -> Schedule:
        """Creates or replaces a schedule that enqueues a job with this payload and these options.

        A condition that does not hold fails the call with the code `version_mismatch`. Conditions, `every_months`, `start_at`
        and `end_at` need cluster version 5.

        Args:
            queue: The jobs' queue. The result of `Task.bind` replaces the queue and the payload.
            cron: A cron expression. Exactly one of `cron`, `every` and `every_months` is required.
            every: A fixed interval of at least a second, which counts from `start_at` if there is one.
            every_months: Runs on the day and at the wall time of `start_at`, or on the last day of a shorter month.
            time_zone: The time zone of `cron` or `every_months`, such as `Europe/Berlin`. The default is UTC, whatever the
                time zone of `start_at` is.
            day_match: Whether a day must match `either` (the default) or `both` of the day of month and the day of week.
            start_at, end_at: The schedule runs from `start_at` until before `end_at`. Both must have a time zone.
            missed: Which of the runs that are more than a minute late are enqueued. The default is `all` with `every_months`,
                and otherwise `one`.
            overlap: `skip` omits a run while an earlier job of the schedule is unfinished.
            if_match: The condition that the schedule has this `etag` or, with `"*"`, that it exists.
            create_only: The condition that the schedule does not exist.
        """
        if create_only and if_match is not None:
            raise TypeError("Pass either if_match or create_only.")
        queue, job = resolve(queue, payload, options)
        timing: Json = {
            "cron": cron,
            "every": every,
            "every_months": every_months,
            "time_zone": time_zone,
            "day_match": day_match,
        }
        settings = {**timing, "start_at": start_at, "end_at": end_at, "missed": missed, "overlap": overlap}
        spec = {**convert_fields(settings, _SETTINGS, "schedule setting"), "queue": queue, "job": job}
        return await self._put_schedule(name, spec, {"If-None-Match": "*"} if create_only else _if_match(if_match))

    async def update_schedule(self, schedule: Schedule, **changes: Unpack[ScheduleChanges]) -> Schedule:
        """Changes the settings, queue or payload of a schedule that was read, and keeps the rest. None removes a setting.

        Fails with the code `version_mismatch` if the schedule has been changed or deleted since it was read. Raises
        `AccessDeniedError` if its payload was hidden from the token. It needs cluster version 5.
        """
        if schedule.raw.get("payloadHidden"):
            message = f"Updating the schedule {schedule.name} would remove its payload, which the token may not read."
            raise AccessDeniedError(message, code="forbidden")
        if not schedule.etag:
            raise RequestFailedError("Updating a schedule needs cluster version 5.", code="upgrade_required")
        spec = {field: schedule.raw.get(field) for field in ("queue", "job", *(field for field, _ in _SETTINGS.values()))}
        settings: Json = dict(changes)
        if "payload" in settings:
            job = {name: value for name, value in schedule.raw["job"].items() if name not in ("payload", "payloadBase64")}
            spec["job"] = job | replacement_json(settings.pop("payload"))
        spec |= convert_fields(settings, {**_SETTINGS, "queue": ("queue", None)}, "schedule setting")
        return await self._put_schedule(schedule.name, spec, _if_match(schedule.etag))

    async def get_schedule(self, name: str) -> Schedule:
        """Returns a schedule. Raises `NotFoundError` if it does not exist."""
        return parse_schedule(await self._request("GET", path_of("schedules", name)))

    def list_schedules(self, *, prefix: str | None = None, queue: str | None = None) -> AsyncIterator[Schedule]:
        """Iterates over the schedules in the order of their names: all, or those with this prefix of the name and this queue."""
        return self._list("schedules", parse_schedule, **without_none({"prefix": prefix, "queue": queue}))

    async def pause_schedule(self, name: str, *, if_match: str | None = None) -> Schedule:
        """Stops a schedule from enqueuing jobs until it is resumed. `if_match` is a condition, as in `put_schedule`."""
        return parse_schedule(await self._request("POST", path_of("schedules", name) + "/pause", condition=_if_match(if_match)))

    async def resume_schedule(self, name: str, *, if_match: str | None = None) -> Schedule:
        """Resumes a paused schedule. `if_match` is a condition, as in `put_schedule`."""
        return parse_schedule(await self._request("POST", path_of("schedules", name) + "/resume", condition=_if_match(if_match)))

    async def run_schedule(self, name: str, *, if_match: str | None = None) -> EnqueuedJob:
        """Enqueues a schedule's job now, in addition to its regular runs. `if_match` is a condition, as in `put_schedule`."""
        return parse_enqueued(await self._request("POST", path_of("schedules", name) + "/run", condition=_if_match(if_match)))

    async def backfill_schedule(
        self,
        name: str,
        start: datetime,
        end: datetime,
        *,
        dry_run: bool = False,
        if_match: str | None = None,
        idempotency_key: str | None = None,
    ) -> Backfill:
        """Enqueues a job for each of a schedule's times from `start` until before `end`, including those that have already run.

        It enqueues all of them or none, and at most 1,000. It ignores `overlap` and a pause, and needs cluster version 5.

        Args:
            end: Must not be in the future.
            dry_run: Returns the times, and enqueues nothing.
            if_match: A condition, as in `put_schedule`. With a dry run's `etag`, the call enqueues exactly what that one showed.
            idempotency_key: Repeating the call with the same key and arguments, from any process, returns the first result.
        """
        path = path_of("schedules", name) + "/backfill"
        body = encode({"from": timestamp(start), "to": timestamp(end), "dryRun": dry_run})
        return parse_backfill(await self._request("POST", path, body, key=idempotency_key, condition=_if_match(if_match)))

    async def delete_schedule(self, name: str, *, if_match: str | None = None) -> None:
        """Deletes a schedule if it exists. The jobs that it has enqueued remain.

        `if_match` is a condition, as in `put_schedule`. With it, a missing schedule raises `NotFoundError`.
        """
        if if_match is None:
            await self._delete(path_of("schedules", name), "schedule_not_found")
        else:
            await self._request("DELETE", path_of("schedules", name), condition=_if_match(if_match))

    async def _put_schedule(self, name: str, spec: Json, condition: dict[str, str]) -> Schedule:
        body = encode(without_none(spec))
        return parse_schedule(await self._request("PUT", path_of("schedules", name), body, condition=condition))


def _if_match(etag: str | None) -> dict[str, str]:
    if etag is None:
        return {}
    if not re.fullmatch(r"[!#-~]+", etag):
        raise ValueError(f"if_match must be '*' or a schedule's etag, which needs cluster version 5, but is {etag!r}.")
    return {"If-Match": etag if etag == "*" else f'"{etag}"'}
