"""What the cluster returns. Unknown fields and enumeration values are tolerated, because a newer node may send them."""

import base64
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any

Json = dict[str, Any]


@dataclass(frozen=True)
class EnqueuedJob:
    """The result of an enqueue. If `duplicate` is true, `id` is the job that already holds the unique key."""

    id: str
    state: str
    duplicate: bool
    replaced: bool


@dataclass(frozen=True)
class Dependency:
    """A job that another job waits for. If it is dead or cancelled, `reason` and `error` say why.

    `client.get_job` sets `result_omitted` if the results and errors exceed 8 MiB in total.
    """

    id: str
    state: str | None
    result: Any
    result_omitted: bool
    reason: str | None = None
    error: str | None = None

    @property
    def succeeded(self) -> bool:
        return self.state == "succeeded"


@dataclass(kw_only=True)
class Job:
    """A snapshot of a job.

    Attributes:
        state: `scheduled`, `ready`, `blocked`, `leased`, `succeeded`, `dead` or `cancelled`.
        payload: The decoded JSON value, or `bytes` for a binary payload.
        attempt: The number of the current or last attempt, which is 0 before the first.
        failures: The attempts that have failed since the job last finished a step or moved a cursor. The job dies when this
            reaches `max_attempts`.
        runs: How often the job has been rescheduled or retried after a successful run.
        predecessor: The id of the earlier job with the same unique key that must finish before this one starts.
        holds_group: Whether the job is dead and its ordered group waits for it, because its queue has `on_dead="hold"`.
        unread_messages: How many messages the job had not received when it succeeded. With any, it is retained like a dead job.
        external: Whether the job waits for `complete_job` instead of a worker.
        completed_by: The name of the token that completed an external job.
        expires_at: When a waiting external job times out.
        resume_state: The JSON value that the job's earlier runs stored, such as their finished steps.
        raw: The job as the HTTP API returned it, including the fields that have no attribute.
    """

    id: str
    queue: str
    type: str | None
    state: str
    payload: Any
    content_type: str | None
    result: Any
    progress: Any
    error: str | None
    reason: str | None
    priority: int
    attempt: int
    max_attempts: int
    failures: int
    runs: int
    created_at: datetime
    run_at: datetime
    finished_at: datetime | None
    scheduled_for: datetime | None
    group: str | None
    unique_key: str | None
    tags: list[str]
    headers: dict[str, str]
    parent: str | None
    dependencies: list[Dependency]
    cancel_requested: bool
    external: bool
    completed_by: str | None
    expires_at: datetime | None
    resume_state: Any
    predecessor: str | None = None
    holds_group: bool = False
    unread_messages: int = 0
    raw: Json = field(repr=False)


@dataclass(frozen=True)
class LogLine:
    """A line of a job's log."""

    attempt: int
    at: datetime
    level: str
    message: str


@dataclass(frozen=True)
class JobLog:
    """A job's log, oldest line first. `dropped` is the number of earlier lines that the log no longer holds."""

    lines: list[LogLine]
    dropped: int


@dataclass(frozen=True, kw_only=True)
class Schedule:
    """A recurring schedule.

    Attributes:
        next_runs: The next times, of which there are up to five.
        ended: Whether the schedule has had its last run before `end_at`.
        etag: Changes with the schedule's definition, but not with a run or a pause. It is empty before cluster version 5.
        raw: The schedule as the HTTP API returned it, including its `job` and `lastError`.
    """

    name: str
    queue: str
    cron: str | None
    every: timedelta | None
    time_zone: str | None
    day_match: str
    missed: str
    overlap: str
    paused: bool
    next_runs: list[datetime]
    every_months: int | None = None
    start_at: datetime | None = None
    end_at: datetime | None = None
    ended: bool = False
    etag: str = ""  # Not None, which as `if_match` would make a write unconditional.
    raw: Json = field(repr=False)


@dataclass(frozen=True)
class BackfillJob:
    """A job of a backfill. In a dry run, `id` is None."""

    scheduled_for: datetime
    id: str | None


@dataclass(frozen=True)
class Backfill:
    """The result of a backfill: its jobs, oldest first, and the `etag` of the schedule from which they came."""

    jobs: list[BackfillJob]
    etag: str


def parse_enqueued(data: Json) -> EnqueuedJob:
    return EnqueuedJob(data["id"], data["state"], data.get("duplicate", False), data.get("replaced", False))


def parse_dependency(data: Json) -> Dependency:
    return Dependency(
        data["id"], data.get("state"), data.get("result"), data.get("resultOmitted", False), data.get("reason"), data.get("error")
    )


def job_fields(data: Json) -> dict[str, Any]:
    """Returns the constructor arguments of `Job`."""
    return {
        "id": data["id"],
        "queue": data["queue"],
        "state": data["state"],
        "priority": data["priority"],
        "attempt": data["attempt"],
        "failures": data["failures"],
        "runs": data["runs"],
        "type": data.get("type"),
        "result": data.get("result"),
        "progress": data.get("progress"),
        "error": data.get("error"),
        "reason": data.get("reason"),
        "group": data.get("group"),
        "parent": data.get("parent"),
        "payload": base64.b64decode(data["payloadBase64"]) if "payloadBase64" in data else data.get("payload"),
        "content_type": data.get("contentType"),
        "max_attempts": data["maxAttempts"],
        "created_at": datetime.fromisoformat(data["createdAt"]),
        "run_at": datetime.fromisoformat(data["runAt"]),
        "finished_at": datetime.fromisoformat(data["finishedAt"]) if "finishedAt" in data else None,
        "scheduled_for": datetime.fromisoformat(data["scheduledFor"]) if "scheduledFor" in data else None,
        "unique_key": data.get("uniqueKey"),
        "tags": data.get("tags", []),
        "headers": data.get("headers", {}),
        "dependencies": [parse_dependency(item) for item in data.get("dependencies", ())],
        "cancel_requested": data.get("cancelRequested", False),
        "external": data.get("external", False),
        "completed_by": data.get("completedBy"),
        "expires_at": datetime.fromisoformat(data["expiresAt"]) if "expiresAt" in data else None,
        "resume_state": data.get("resumeState"),
        "predecessor": data.get("predecessor"),
        "holds_group": data.get("holdsGroup", False),
        "unread_messages": data.get("unreadMessages", 0),
        "raw": data,
    }


def parse_log(data: Json) -> JobLog:
    lines = [
        LogLine(line["attempt"], datetime.fromisoformat(line["at"]), line["level"], line["message"]) for line in data["logs"]
    ]
    return JobLog(lines, data.get("dropped", 0))


def parse_schedule(data: Json) -> Schedule:
    return Schedule(
        name=data["name"],
        queue=data["queue"],
        cron=data.get("cron"),
        every=timedelta(milliseconds=data["everyMs"]) if "everyMs" in data else None,
        time_zone=data.get("timeZone"),
        day_match=data.get("dayMatch", "either"),
        missed=data["missed"],
        overlap=data["overlap"],
        paused=data["paused"],
        next_runs=[datetime.fromisoformat(time) for time in data["nextRuns"]],
        every_months=data.get("everyMonths"),
        start_at=datetime.fromisoformat(data["startAt"]) if "startAt" in data else None,
        end_at=datetime.fromisoformat(data["endAt"]) if "endAt" in data else None,
        ended=data.get("ended", False),
        etag=data.get("etag", ""),
        raw=data,
    )


def parse_backfill(data: Json) -> Backfill:
    jobs = [BackfillJob(datetime.fromisoformat(job["scheduledFor"]), job.get("id")) for job in data["jobs"]]
    return Backfill(jobs, data["etag"])
