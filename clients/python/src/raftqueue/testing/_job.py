"""A job that a test passes directly to a handler."""

import asyncio
import base64
import json
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, NoReturn

from .._management.messages import dump_payload
from .._models import Dependency, Json, LogLine, parse_log
from .._options import encode, job_json, timestamp, without_none
from .._outcomes import deciding_error, is_permanent
from .._resuming.timeouts import forget_timeouts
from .._running_job import RunningJob
from .._threads import background_loop

_NEEDS_NODE = "Waits and external jobs need a real node. Test this handler with raftqueue.testing.LocalNode."


@dataclass(frozen=True)
class FollowUp:
    """A job that a handler passed to `then`. `raw` is the job in the format of the HTTP API, and is not compared."""

    queue: str
    payload: Any = None
    type: str | None = None
    raw: Json = field(default_factory=dict, compare=False, repr=False)


class FakeJob(RunningJob):
    """A running job without a cluster or a worker. The arguments set the attributes with the same names.

    The payload passes through JSON, as it does in a cluster. Steps and cursors work, and a sleep returns at once. Waits and
    `create_external` raise `RuntimeError`, because they need a `LocalNode`. Middleware does not run, and no node validates the
    follow-up jobs. `messages` has the payloads for `receive` by name. A receive without a message times out at once.

    Call the handler inside `with job:` to end the run as a worker does. The block raises the original error of a step that has
    failed the attempt, and rejects a step that was not awaited. `async with job:` also waits for the losers of a race.
    """

    def __init__(
        self,
        payload: Any = None,
        *,
        id: str | None = None,
        queue: str = "test",
        type: str | None = None,
        attempt: int = 1,
        max_attempts: int = 25,
        failures: int | None = None,
        runs: int = 0,
        fence: int = 1,
        priority: int = 0,
        group: str | None = None,
        unique_key: str | None = None,
        tags: Sequence[str] | None = None,
        headers: Mapping[str, str] | None = None,
        content_type: str | None = None,
        scheduled_for: datetime | None = None,
        dependencies: Sequence[Dependency] = (),
        resume_state: Any = None,
        messages: Mapping[str, Sequence[object]] | None = None,
    ) -> None:
        now = timestamp(datetime.now(UTC))
        options = {"type": type, "group": group, "tags": tags, "headers": headers, "content_type": content_type}
        data = job_json(payload, options) | {
            "id": uuid.uuid4().hex if id is None else id,
            "queue": queue,
            "state": "leased",
            "priority": priority,
            "attempt": attempt,
            "maxAttempts": max_attempts,
            "failures": attempt - 1 if failures is None else failures,
            "runs": runs,
            "createdAt": now,
            "runAt": now,
            "scheduledFor": scheduled_for and timestamp(scheduled_for),
            "uniqueKey": unique_key,
            "resumeState": resume_state,
            "lease": {"token": uuid.uuid4().hex, "fence": fence},
        }
        super().__init__(json.loads(encode(without_none(data))))
        self.dependencies = list(dependencies)
        if any(not isinstance(payloads, list | tuple) for payloads in (messages or {}).values()):
            raise TypeError("messages must have a list of payloads for each name.")
        dumped = {name: [dump_payload(each) for each in payloads] for name, payloads in (messages or {}).items()}
        self._local_run = _LocalRun(self, json.loads(encode(dumped)))
        self._run = self._local_run

    def __enter__(self) -> "FakeJob":
        return self

    def __exit__(self, error_type: object, error: BaseException | None, traceback: object) -> None:
        failure = self._check_return(None) if error is None else None
        if run := self._resumable:
            run.end(None, error)
            run.close()
            failure = run.error
            final = error if failure is None and not run.is_suspended else failure
            is_dead = final is not None and (is_permanent(deciding_error(final)) or self.attempt >= self._attempt_limit)
            if is_dead and not self.cancelled:
                run.prepare_for_retry()
            elif error is None and not run.is_decided:  # The handler's value is unknown, but only a snooze keeps the state.
                forget_timeouts(run)
        if failure is not None and failure is not error:
            raise failure

    async def __aenter__(self) -> "FakeJob":
        return self

    async def __aexit__(self, error_type: object, error: BaseException | None, traceback: object) -> None:
        if run := self._resumable:
            run.end(None, error)
            if run.failure or self.cancelled:
                run.cancel_remaining_steps()
            for call in list(run.calls.values()):
                await asyncio.shield(asyncio.wrap_future(call.ended))
        self.__exit__(error_type, error, traceback)

    @property
    def follow_ups(self) -> list[FollowUp]:
        """The jobs that the handler has passed to `then`, in order. A worker enqueues them only if the handler returns."""
        return [FollowUp(job["queue"], _payload_of(job), job.get("type"), job) for job in self._follow_ups_for(dead=False)]

    @property
    def follow_ups_if_dead(self) -> list[FollowUp]:
        """The jobs that the handler has passed to `then_if_dead`, in order."""
        return [FollowUp(job["queue"], _payload_of(job), job.get("type"), job) for job in self._follow_ups_for(dead=True)]

    @property
    def logs(self) -> list[LogLine]:
        """The lines that the handler has passed to `log`. Records of the `logging` module are not captured."""
        return parse_log({"logs": [{**line, "attempt": self.attempt} for line in self._logs.batch(final=True)]}).lines

    @property
    def stored_state(self) -> Any:
        """The steps, final errors and cursor positions so far. Pass it as the `resume_state` of the next run's job."""
        return json.loads(encode(self._resume().state.members)) or None

    def cancel(self) -> None:
        """Acts as if the job had been cancelled: `cancelled` becomes true, and steps and cursors raise `CancelledError`."""
        self.cancel_requested = self._cancelled = True

    def stop_worker(self) -> None:
        """Acts as if the worker were stopping: `Cursor.advance` and the next step that would run raise `JobSuspended`."""
        self._local_run.is_stopping = True

    def _reject_progress(self, error: Exception) -> NoReturn:
        raise error

    def _waits(self) -> NoReturn:
        raise RuntimeError(_NEEDS_NODE)


class _LocalRun:
    """Takes the worker's place in a run. The state stays in memory."""

    def __init__(self, job: RunningJob, messages: Json) -> None:
        self._messages = messages
        self.is_stopping = False
        self.skips_sleeps = True
        self.is_in_other_thread = False  # A test can call its handler in any thread.
        self.job = job

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        # The test's loop counts as the worker's, so that a blocking step in an `async def` handler fails as it does in a worker.
        try:
            return asyncio.get_running_loop()
        except RuntimeError:
            return background_loop()

    @property
    def is_cancelled(self) -> bool:
        return self.job._cancelled

    @property
    def now_ms(self) -> int:
        return time.time_ns() // 1_000_000

    def log_step(self, message: str, level: str = "step") -> None:
        """Omits the line, whose duration would keep a test from comparing `logs`."""

    def interrupt_handler(self) -> None:
        """Does nothing, because the handler runs in the test's own task."""

    async def watch_step(self, quoted_name: str, timeout_seconds: float) -> None:
        """Does nothing, because a test has no health check."""

    async def store_state(self) -> bool:
        return True

    async def read_messages(self, name: str, first_index: int) -> list[Json]:
        payloads, sent_at = self._messages.get(name, ()), self.job.raw["createdAt"]
        return [{"name": name, "index": i, "payload": payloads[i], "sentAt": sent_at} for i in range(first_index, len(payloads))]

    async def enqueue(self, queue: str, job: bytes) -> NoReturn:
        # As the run's failure, the error reaches the test instead of counting as one of the step.
        error = self.job._resume().failure = RuntimeError(_NEEDS_NODE)
        raise error


def _payload_of(job: Json) -> Any:
    return base64.b64decode(job["payloadBase64"]) if "payloadBase64" in job else job.get("payload")
