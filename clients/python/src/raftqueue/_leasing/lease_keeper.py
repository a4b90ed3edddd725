"""Extends and ends the lease of one job."""

import asyncio
import contextlib
import math
import time
from collections.abc import Awaitable, Callable, Iterator
from datetime import datetime
from functools import cached_property

from .._diagnosis import is_undeliverable
from .._errors import OutcomeUnknownError, RaftQueueError, is_rejection
from .._logs import logger
from .._models import Json
from .._resuming.state import State
from .._running_job import RunningJob
from .._transport import backoff_seconds, new_key, path_of
from .lease_api import URGENT_TIMEOUT_SECONDS, LeaseApi, reduced
from .outcome_action import OutcomeAction, invalid_result, outcome_action, rejection_error

_PROGRESS_INTERVAL_SECONDS = 1.0
_MIN_CLOCK_STEP_SECONDS = 0.1


class LeaseKeeper:
    """The lease of one job. Calls continue after it expires, because they succeed unless the job was leased again."""

    take_turn: Callable[[str, Json], Awaitable[Json | None]] | None = None
    """Precedes the first outcome of a job in an ordered batch, and returns its result if it need not be sent any more."""

    _stored: State | None = None
    _reports = 0
    _is_state_rejected = False
    _may_only_finish = False
    _is_sending_logs = False

    def __init__(self, api: LeaseApi, job: RunningJob, received_at: float) -> None:
        lease = job.raw["lease"]
        self.denied: RaftQueueError | None = None
        self._api = api
        self._job = job
        self._token: str = lease["token"]
        self._sent_progress = job._progress
        self._expires_at: float = received_at + lease["remainingMs"] / 1000
        # The remaining time is not the duration if the grant arrived late, in the response to a repeated request.
        granted = datetime.fromisoformat(lease["expiresAt"]) - datetime.fromisoformat(job.raw["attempts"][-1]["startedAt"])
        self.duration_seconds = min(max(granted.total_seconds(), 0.1), 12 * 3600)
        self.timeout_at = math.inf
        self._expiry: str = lease["expiresAt"]
        self._received_at = self._expiry_seen_at = received_at
        self._schedule_extension(received_at)

    @property
    def seconds_until_maintenance(self) -> float:
        return min(self._extend_at - time.monotonic(), _PROGRESS_INTERVAL_SECONDS)

    @property
    def now_ms(self) -> int:
        """The cluster's clock, in Unix milliseconds. The worker's own clock may be skewed."""
        lease = self._job.raw["lease"]
        granted_ms = round(datetime.fromisoformat(lease["expiresAt"]).timestamp() * 1000) - lease["remainingMs"]
        return int(granted_ms + (time.monotonic() - self._received_at) * 1000)

    @property
    def has_unsent_progress(self) -> bool:
        return self._job._progress is not self._sent_progress

    @property
    def unsent_state(self) -> Json:
        return state.fields if (state := self._unsent) else {}

    @property
    def _stored_sequence(self) -> int:
        return self._stored.sequence if self._stored else 0

    @property
    def _accepts_patches(self) -> bool:
        """Whether the first write and the outcome can be patches too."""
        return self._job.raw["lease"].get("acceptsPatches") is True

    @property
    def _base(self) -> State | None:
        """The version that a patch can extend, if any."""
        if self._stored is None and self._accepts_patches and (resumable := self._job._resumable):
            return State(resumable.state.leased)
        return self._stored

    @property
    def _unsent(self) -> State | None:
        resumable = self._job._resumable
        if resumable is None or self._is_state_rejected:
            return None
        with resumable.lock:  # A handler's thread may be in the middle of a change.
            return resumable.state if resumable.state.sequence > self._stored_sequence else None

    @cached_property
    def _writing(self) -> asyncio.Lock:
        """Allows one state write at a time, so that concurrent steps share the next one."""
        return asyncio.Lock()

    @property
    def _is_abandoned(self) -> bool:
        """Whether the lease has expired and no node has responded for a further lease duration."""
        return self._seconds_until_abandoned <= 0

    @property
    def _seconds_until_abandoned(self) -> float:
        return max(self._expires_at, self._api.transport.last_response_at) + self.duration_seconds - time.monotonic()

    @property
    def _extension_timeout_seconds(self) -> float:
        """Outlasts one attempt, but its growth does not delay the cancellation of a handler whose lease is abandoned."""
        grown = min(1.5 * self._api.urgent_timeout.current_seconds, self._seconds_until_abandoned)
        return max(1.5 * URGENT_TIMEOUT_SECONDS, self.duration_seconds / 3, grown)

    async def maintain(self) -> bool:
        """Extends the lease if that is due or there is something to report. Returns False if the lease is lost."""
        if time.monotonic() < self._extend_at and not (self.has_unsent_progress or self._job._logs):
            return True
        held = await self.extend()
        self._schedule_extension(time.monotonic())
        return held

    @contextlib.contextmanager
    def held(self) -> Iterator[None]:
        """Extends the lease while an outcome waits. A wait that ends before the next extension costs only a timer."""
        loop = asyncio.get_running_loop()
        pending: asyncio.TimerHandle | asyncio.Task[None]

        def start() -> None:
            nonlocal pending
            pending = loop.create_task(self._hold())

        pending = loop.call_later(self._extend_at - time.monotonic(), start)
        try:
            yield
        finally:
            pending.cancel()

    async def _hold(self) -> None:
        while await self.extend(with_logs=False):  # The outcome already contains the log lines.
            self._schedule_extension(time.monotonic())
            await asyncio.sleep(self._extend_at - time.monotonic())

    async def store_state(self) -> bool:
        """Returns when the cluster has stored or rejected the current resume state, or False if the lease is lost."""
        sequence, failures = self.unsent_state.get("resumeSequence", 0), 0
        async with self._writing:
            while self._stored_sequence < sequence and not self._is_state_rejected:
                if failures:
                    await asyncio.sleep(backoff_seconds(failures))
                if not await self.extend(with_state=True) or self._may_only_finish:
                    return False
                failures += 1
        return True

    async def store_cursors(self) -> None:
        """Keeps storing the changes that no step waits for. `maintain` must not wait for these writes."""
        while True:
            if not await self.store_state():
                self._extend_at = time.monotonic()  # A plain extension decides whether the handler must stop.
            await asyncio.sleep(_PROGRESS_INTERVAL_SECONDS)

    async def enqueue(self, queue: str, job: bytes) -> Json:
        """Enqueues a job for the handler, and retries during an outage until the lease is abandoned."""
        path, key, failures = path_of("queues", queue) + "/jobs", new_key(), 0
        while True:
            try:
                response: Json = await self._api.transport.request("POST", path, job, key=key)
                return response
            except RaftQueueError as error:
                if is_rejection(error) or error.status in (429, 501) or self._is_abandoned:
                    raise
                self._api.warn(error)
            failures += 1
            await asyncio.sleep(backoff_seconds(failures))

    async def extend(self, *, final: bool = False, with_logs: bool = True, with_state: bool = False) -> bool:
        """Extends the lease, and sends the job's progress and log lines. Returns False if the lease is lost."""
        if not with_logs or (self._is_sending_logs and not final):  # Log lines are confirmed one batch at a time.
            return await self._extend([], with_state)
        self._is_sending_logs = True
        try:
            return await self._extend(self._job._logs.batch(final=final), with_state)
        finally:
            self._is_sending_logs = False

    async def _extend(self, logs: list[Json], with_state: bool) -> bool:
        job, progress, sent_at = self._job, self._job._progress, time.monotonic()
        item = {"token": self._token, "leaseMs": round(self.duration_seconds * 1000)}
        report = dict(progress) if self.has_unsent_progress else {}
        if report.get("progress") is not None:
            self._reports += 1
            report["progressSequence"] = self._reports
        if logs:
            report["logs"] = logs
        try:
            async with asyncio.timeout(self._extension_timeout_seconds):
                state = self._unsent if with_state else None
                result = await (self._send_state(item | report, state) if state else self._send_extension(item | report))
        except (RaftQueueError, TimeoutError) as error:
            self._api.warn(error)
            if not (isinstance(error, RaftQueueError) and error.code in ("unauthorized", "forbidden")):
                return not self._is_abandoned
            # A cluster that rejects this token still serves other workers, which can lease the job once the lease expires.
            if time.monotonic() >= self._expires_at:
                self.denied = error
            return self.denied is None
        if result["status"] == "ok":
            if logs:
                job._logs.confirm()
            job.cancel_requested = result.get("cancelRequested", False)
            self._sent_progress = progress
            # A job does not show its timeout, but that is the only limit beyond which a later extension cannot move the expiry.
            if result.get("expiresAt") == self._expiry and sent_at - self._expiry_seen_at > _MIN_CLOCK_STEP_SECONDS:
                self.timeout_at = min(self.timeout_at, time.monotonic() + result["remainingMs"] / 1000)
            elif result.get("expiresAt", self._expiry) != self._expiry:
                self._expiry, self._expiry_seen_at = result["expiresAt"], time.monotonic()
                self.timeout_at = math.inf
            self._expires_at = sent_at + result["remainingMs"] / 1000
        # A job that died because its last lease expired runs nowhere else, and an ack still counts.
        self._may_only_finish = result.get("mayFinish") is True
        return result["status"] != "lease_lost" or self._may_only_finish

    async def finish_with_state(self, verb: str, fields: Json, *, with_lease_request: bool = True) -> Json:
        """Sends a nack or a release with the resume state, or without it if the cluster rejects that."""
        if state := self.unsent_state:
            result = await self.finish(verb, fields | state, with_lease_request=with_lease_request)
            if result["status"] != "invalid" or result.get("pointer", "").startswith("/then"):
                return result
            logger.warning("The latest resume state of job %s was not stored: %s", self._job.id, result.get("detail"))
        return await self.finish(verb, fields, with_lease_request=with_lease_request)

    async def finish(self, verb: str, fields: Json, *, with_lease_request: bool = True) -> Json:
        """Ends the lease, and returns the last result. Giving up wastes finished work, so it is retried until it is abandoned.

        The caller repeats a call whose result is postponed. With `with_lease_request`, a lease request may carry the outcome.
        """
        if "resumeState" in fields and self._accepts_patches and (base := self._base):
            result = await self.finish(verb, base.as_patch(fields), with_lease_request=with_lease_request)
            if result["status"] != "invalid":  # As for an extension, only the rejection of the whole state counts.
                return result
        item: Json = {"token": self._token, **fields}
        if verb != "release" and (logs := self._job._logs.batch(final=True)):
            item["logs"] = logs
        take_turn, self.take_turn = self.take_turn, None
        if take_turn and (taken := await take_turn(verb, item)):
            return taken
        if with_lease_request and (carried := await self._api.carry(verb, item)):
            return carried
        failures = 0
        while True:
            try:
                result = await self._send(verb, item)
            except RaftQueueError as error:
                if error.code == "forbidden":
                    return invalid_result(error)
                self._api.warn(error)
                result = {"status": "unknown", "code": error.code, "detail": str(error)}
            # A cluster that rejects this token keeps responding, so the lease would never count as abandoned.
            is_denied = result.get("code") == "unauthorized" and time.monotonic() >= self._expires_at
            if outcome_action(result) is not OutcomeAction.REPEAT or is_denied or self._is_abandoned:
                return result
            failures += 1
            await asyncio.sleep(backoff_seconds(failures))

    async def _send_state(self, item: Json, state: State) -> Json:
        """Sends what has changed since the stored version, or the whole state if there is none or the patch is not applied."""
        if base := self._base:
            result = await self._send("extend", base.as_patch(item | state.fields))
            if result.get("resumeSequence", 0) >= state.sequence:
                self._stored = state
            if self._stored is state or result["status"] not in ("ok", "invalid"):
                return result
        result = await self._send_extension(item | state.fields)
        if result["status"] == "ok" and not self._is_state_rejected:
            self._stored = state
        return result

    async def _send_extension(self, item: Json) -> Json:
        """Repeats a rejected extension without the resume state or the progress, so that neither can cost the lease."""
        result = await self._send("extend", item)
        if result["status"] != "invalid":
            return result
        if "progress" in item:
            logger.warning("The progress of job %s was rejected: %s", self._job.id, result.get("detail"))
            rest = {name: value for name, value in item.items() if name not in ("progress", "progressSequence")}
            return await self._send_extension(rest)
        if "resumeState" in item and (resumable := self._job._resumable):
            self._is_state_rejected = True
            resumable.failure = resumable.failure or rejection_error("The resume state was rejected", result)
            rest = {name: value for name, value in item.items() if name not in ("resumeState", "resumeSequence", "progressed")}
            return await self._send("extend", rest)
        return result

    async def _send(self, verb: str, item: Json) -> Json:
        """Sends an item, and turns a request that was rejected for its content into the result `invalid`."""
        try:
            return await self._api.send(verb, item)
        except RaftQueueError as error:
            if is_undeliverable(error):
                plain = reduced(item)
                return await self._send(verb, plain) if plain else invalid_result(error)
            if not (is_rejection(error) or error.status == 501) or error.status in (401, 403):
                raise
            if isinstance(error, OutcomeUnknownError):  # The rejected batch was not split, so another item may be the cause.
                raise
            return invalid_result(error)

    def _schedule_extension(self, now: float) -> None:
        remaining = self._expires_at - now
        self._extend_at = now + (max(0.02, min(remaining / 2, self.duration_seconds / 3)) if remaining > 0 else 0.5)
