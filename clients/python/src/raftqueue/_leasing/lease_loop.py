"""Requests jobs whenever a worker can start them."""

import asyncio
from dataclasses import dataclass

from .._diagnosis import UNDELIVERABLE, Diagnosis
from .._dispatcher import Dispatcher
from .._errors import OutcomeUnknownError, RaftQueueError, is_rejection
from .._failover import GrowingTimeout
from .._models import Json
from .._options import encode
from .._state import WorkerState
from .._transport import backoff_seconds, new_key
from .pending_outcomes import Outcome, encode_finish, settle
from .prefetch import StallWatch

_MAX_JOBS = 1000
_MAX_ORDERED_TYPES = 100  # Further types are leased one job of a group at a time.
# A poll on a dead connection times out early enough for its repetition to recover a default lease of 30 seconds.
_POLL_MS = 10_000
_SHORT_POLL_MS = 1_000

# A worker needs cluster version 4, but the role `work` may not read the version. Its requests therefore have an
# `orderedBatchSize` until one succeeds, because every older cluster rejects that field before it leases anything. Batches of one
# job do not change which jobs are leased.
_VERSION_CHECK: Json = {"orderedBatchTypes": ["*"], "orderedBatchSize": 1}
_CLUSTER_TOO_OLD = (
    "This worker needs cluster version 4, and leases no jobs until the cluster has it. "
    "Update all nodes. If they then run release 1.2.0, also run 'raftqueue cluster upgrade'."
)


@dataclass
class _Request:
    """A lease request. Only its `waitMs` may change when it is repeated with the same key."""

    fields: Json
    finish: bytes | None
    key: str | None

    def body(self, wait_ms: int) -> bytes:
        body = encode({**self.fields, "waitMs": wait_ms})
        return b'%b,"finish":%b}' % (body[:-1], self.finish) if self.finish else body


def _is_cluster_too_old(error: RaftQueueError) -> bool:
    """Nodes before release 1.2.0 do not know the field."""
    return error.code == "upgrade_required" or "/orderedBatchSize" in error.pointers


class LeaseLoop:
    """Sends one lease request at a time, with the outcomes that are ready. `fields` are the worker's settings."""

    def __init__(self, dispatcher: Dispatcher, state: WorkerState, fields: Json) -> None:
        self._api = dispatcher.api
        self._dispatcher = dispatcher
        self._state = state
        self._fields = fields
        self._keyed = True
        self._has_cluster_version = False
        self._unanswered: _Request | None = None
        self._was_rejected = False
        self._has_prefetched = False

    @property
    def can_interrupt(self) -> bool:
        """Whether `recover` can find out what the request of a cancelled `run` was granted."""
        return self._keyed

    async def run(self) -> None:
        failures = 0
        while await self._wait_for_slot():
            # After a failure, the request is repeated with its key, so that no grant is lost.
            request, outcomes = (self._unanswered, []) if self._unanswered else self._new_request()
            try:
                pause_seconds, failures = await self._lease(request, outcomes), 0
            except RaftQueueError as error:
                self._api.pending_outcomes.close()
                # A proxy can reject a request for its outcomes, for example for their size, and would reject every repetition.
                is_final = (400 <= error.status < 500 and error.status != 429) or error.status == 501
                if _is_cluster_too_old(error):
                    self._unanswered = None
                    self._api.warn(RaftQueueError(_CLUSTER_TOO_OLD))
                elif is_rejection(error) or error.code == UNDELIVERABLE or (request.finish and is_final):
                    self._adapt_to(request, error)
                    continue
                else:
                    self._api.warn(error)
                failures += 1
                pause_seconds = backoff_seconds(failures)
            if pause_seconds and self._state.is_leasing:
                self._api.pending_outcomes.close()
                await asyncio.sleep(pause_seconds)

    async def recover(self) -> None:
        """Passes on the jobs that were granted to a request whose response did not arrive."""
        while request := self._unanswered:
            try:
                self._accept(request, await self._send(request, 0, self._api.urgent_timeout))
            except RaftQueueError as error:
                if (
                    is_rejection(error)
                    or error.code == UNDELIVERABLE
                    or (error.status == 0 and not isinstance(error, OutcomeUnknownError))
                ):
                    raise  # Waiting helps during an election, but not if no node is reachable.
                await asyncio.sleep(backoff_seconds(3))

    async def _wait_for_slot(self) -> bool:
        """Returns False if the worker is stopping."""
        state, dispatcher = self._state, self._dispatcher
        if state.is_leasing and not self._unanswered and not self._was_rejected:
            self._api.pending_outcomes.open()
        while state.is_leasing:
            await state.until(lambda: dispatcher.free_slots > 0 or not state.is_leasing)
            await asyncio.sleep(0)  # Handlers that ended together add their outcomes to the same request.
            if "orderedBatchTypes" in self._fields:
                await asyncio.sleep(0)  # A sequence first collects its outcomes.
            if dispatcher.free_slots > 0:
                break
        return state.is_leasing

    def _new_request(self) -> tuple[_Request, list[Outcome]]:
        max_jobs = min(self._dispatcher.free_slots, _MAX_JOBS)
        fields: Json = {**self._fields, "maxJobs": max_jobs}
        if blocked := self._dispatcher.blocked_queues:
            fields["queues"] = [
                each for each in fields["queues"] if (each if isinstance(each, str) else each["name"]) not in blocked
            ]
        if "orderedBatchSize" in fields:
            fields["orderedBatchSize"] = min(fields["orderedBatchSize"], _MAX_JOBS)
            fields["orderedBatchTypes"] = fields["orderedBatchTypes"][:_MAX_ORDERED_TYPES]
        if not self._has_cluster_version:
            fields = _VERSION_CHECK | fields
        if not (self._has_cluster_version and self._dispatcher.may_pull_ahead):
            fields.pop("pullAheadMs", None)
        if not self._was_rejected and (prefetch := min(self._dispatcher.prefetch.limit, _MAX_JOBS - max_jobs)):
            fields["prefetch"] = prefetch
        outcomes = self._api.pending_outcomes.take()
        return _Request(fields, encode_finish(outcomes) if outcomes else None, new_key() if self._keyed else None), outcomes

    async def _lease(self, request: _Request, outcomes: list[Outcome]) -> float:
        """Sends a request, and returns how long the node wants the worker to wait before the next one."""
        is_new_poll = request.key is not None and request is not self._unanswered
        self._unanswered = request if request.key else None
        # The results of `finish` arrive with the response, so such a request does not wait for jobs.
        # A request that leaves out a queue is short, because that queue's postponed outcomes may succeed meanwhile.
        has_all_queues = len(request.fields["queues"]) == len(self._fields["queues"])
        wait_ms = 0 if request.finish else _POLL_MS if request.key and has_all_queues else _SHORT_POLL_MS
        if not self._has_cluster_version and "pullAheadMs" in self._fields:
            wait_ms = 0  # The version check cannot be combined with pulling ahead, so the next request must follow it at once.
        if wait_ms or not self._has_prefetched:
            self._api.pending_outcomes.close()
        reply: Json = {}
        watch = StallWatch() if "prefetch" in request.fields else None
        try:
            reply = await self._send(request, wait_ms, None, is_new_poll=is_new_poll)
        finally:
            is_stale = watch is not None and watch.stop()
            settle(outcomes, reply.get("results", []))
        self._accept(request, reply, is_stale=is_stale)
        return float(reply.get("retryAfterMs", 0) / 1000)

    async def _send(self, request: _Request, wait_ms: int, timeout: GrowingTimeout | None, *, is_new_poll: bool = False) -> Json:
        body, wait_seconds = request.body(wait_ms), wait_ms / 1000
        # Giving up a request also gives up its key, and with it any jobs that it was granted. Only a repetition is
        # diagnosed, so that the outcomes are sent separately first.
        diagnosis = Diagnosis(b'{"queues":[]}', is_costly=True) if request.finish and request.key and not is_new_poll else None
        return await self._api.transport.request(
            "POST",
            "/v1/leases",
            body,
            key=request.key,
            wait_seconds=wait_seconds,
            timeout=timeout,
            is_new_poll=is_new_poll,
            diagnosis=diagnosis,
        )

    def _accept(self, request: _Request, reply: Json, *, is_stale: bool = False) -> None:
        jobs, max_jobs = reply["jobs"], request.fields["maxJobs"]
        self._unanswered, self._was_rejected, self._has_prefetched = None, False, len(jobs) > max_jobs
        self._has_cluster_version = True
        self._dispatcher.accept(
            jobs[:max_jobs], jobs[max_jobs:], is_stale=is_stale, ordered_types=self._fields.get("orderedBatchTypes", [])
        )

    def _adapt_to(self, request: _Request, error: RaftQueueError) -> None:
        """Removes from the next request what may have caused a rejection, or raises the error if nothing can be removed."""
        if request.key and "/queues" in error.pointers:
            # A request for queues of several shards cannot have a key. Such polls are short, because a stopping worker has to
            # wait for their responses.
            self._keyed = False
        elif request.finish or "prefetch" in request.fields:
            self._was_rejected = True
        else:
            raise error
        if "/prefetch" in error.pointers:
            self._dispatcher.prefetch.pause()
        self._unanswered = None
