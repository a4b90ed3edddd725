"""Assigns leased jobs to a worker's slots."""

import asyncio
import time
from collections import deque
from functools import partial

from ._invocation import Invoker
from ._job_run import STOPPED_REASON, Handler, JobRun, release_delay_ms
from ._leasing import active_jobs, suspects
from ._leasing.lease_api import LeaseApi
from ._leasing.pending_outcomes import PendingOutcomes
from ._leasing.prefetch import Prefetch
from ._leasing.sequences import JobSequence, sequences_of
from ._logs import LogCapture, logger
from ._models import Json
from ._process.green_threads import patching_error
from ._process.watchdog import Watchdog
from ._resuming.suspension import has_seen_suspension
from ._running_job import RunningJob
from ._state import WorkerState
from ._transport import Transport

Handlers = dict[str, dict[str | None, Handler]]
"""The handlers by queue and job type."""

_MAX_WAIT_SECONDS = 0.1
_PULL_AHEAD_PAUSE_SECONDS = 1.0
_STILL_RUNNING_DELAY_MS = 5000
_BUSY_REASON = "The worker prefetched the job, but its handlers were busy."


class Dispatcher:
    """Starts jobs, and holds the prefetched ones until a slot is free. All waiting jobs are from the same response."""

    def __init__(
        self,
        transport: Transport,
        invoker: Invoker,
        state: WorkerState,
        watchdog: Watchdog | None,
        handlers: Handlers,
        capture: LogCapture | None,
        concurrency: int,
        max_prefetch: int,
    ) -> None:
        self.api = LeaseApi(transport, PendingOutcomes(self._notify))
        self.prefetch = Prefetch(max_prefetch, concurrency)
        self.aborting = asyncio.Event()
        self._invoker = invoker
        self._state = state
        self._watchdog = watchdog
        self._handlers = handlers
        self._capture = capture
        self._concurrency = concurrency
        self._runs: set[JobRun] = set()
        self._postponed: dict[str, set[JobRun]] = {}  # By queue. These runs occupy no slots, so other queues are not affected.
        self._running = 0
        self._waiting: deque[Json] = deque()
        self._received_at = 0.0
        self._sequences: dict[str, JobSequence] = {}  # Those of the last response, by job id.
        self._deadline: asyncio.TimerHandle | None = None
        self._started_since_response = 0
        self._started_in_turn = 0
        self._pull_ahead_from = 0.0
        self._suspects: set[JobRun] = set()  # It includes those whose releases are not confirmed yet.
        self._pausing_suspect: JobRun | None = None
        invoker.context.run(has_seen_suspension.set, False)

    @property
    def is_stopping(self) -> bool:
        return not self._state.is_leasing

    @property
    def may_pull_ahead(self) -> bool:
        """False shortly after a release with a delay, because the worker would pull that job ahead again at once."""
        return time.monotonic() >= self._pull_ahead_from

    @property
    def blocked_queues(self) -> set[str]:
        """The queues with as many postponed outcomes as there are slots. The worker could not finish their further jobs."""
        return {queue for queue, runs in self._postponed.items() if len(runs) >= self._concurrency}

    @property
    def free_slots(self) -> int:
        """How many jobs a lease request may ask for if it is sent now, with the pending outcomes."""
        if self._waiting or self._pausing_suspect or (self._postponed and self.blocked_queues.issuperset(self._handlers)):
            return 0
        # Unconfirmed outcomes occupy slots, so that a worker cannot take ever more jobs while their acks fail.
        unconfirmed = len(self._runs) - self._running - len(self.api.pending_outcomes) - sum(map(len, self._postponed.values()))
        allowance = self.prefetch.maximum if self.prefetch.limit else 0
        return self._concurrency - self._running - max(0, unconfirmed - allowance)

    @property
    def is_drained(self) -> bool:
        return all(run.lost or run.is_stuck for run in self._runs)

    def accept(self, jobs: list[Json], prefetched: list[Json], *, is_stale: bool, ordered_types: list[str]) -> None:
        """Takes the jobs of a response. Only the prefetched ones may wait."""
        self._received_at = time.monotonic()
        self._sequences = sequences_of(jobs + prefetched, ordered_types) if ordered_types else {}
        for data in jobs:
            self._start(data)
        if prefetched:
            for data in prefetched:
                if suspects.is_suspect(data):  # It would lose an attempt while it waits if another suspect crashes.
                    self._release_suspect(self._new_run(data))
                elif is_stale:  # Its timeout has been running for an unknown time.
                    self._new_run(data).release({"reason": _BUSY_REASON})
                else:
                    self._waiting.append(data)
            self._started_since_response = 0
            remaining_seconds = self._received_at + _MAX_WAIT_SECONDS - time.monotonic()
            self._deadline = self._invoker.loop.call_later(remaining_seconds, self._release_waiting)
            self._start_waiting()

    def stop(self) -> None:
        self.api.pending_outcomes.close()
        self._release_waiting()

    async def abort(self, timeout_seconds: float) -> None:
        """Cancels the handlers that are still running, and waits until the outcomes of all jobs are confirmed."""
        self.aborting.set()
        for run in self._runs:
            run.abort()
        try:
            async with asyncio.timeout(timeout_seconds):
                await self._state.until(lambda: not self._runs)
        except TimeoutError:
            for run in self._runs:
                logger.warning("The outcome of job %s was not confirmed, so the job may run again.", run.job.id)
                run.abandon()

    def on_handler_ended(self, run: JobRun, seconds: float | None) -> None:
        self._running -= 1
        if watchdog := self._watchdog:
            watchdog.on_ended(run)
        if seconds is not None:
            self.prefetch.record_handler(seconds)
        self._start_waiting()
        self._notify()

    def on_stuck_changed(self, job: RunningJob, is_stuck: bool) -> None:
        state = self._state
        others = tuple(each for each in state.stuck_jobs if each is not job)
        state.stuck_jobs = (*others, job) if is_stuck else others
        if is_stuck and self._watchdog:
            self._watchdog.request_replacement(f"the handler of job {job.id} is stuck")
        state.notify()

    def on_lost(self, error: Exception | None) -> None:
        self._state.record_error(error)

    def on_postponed(self, run: JobRun, result: Json) -> None:
        if run.job.queue not in self._postponed:
            logger.warning(
                "Job %s in queue %s has run, but cannot finish until there is room for its follow-up jobs. "
                "The worker keeps its lease and retries. %s",
                run.job.id,
                run.job.queue,
                result.get("detail", ""),
            )
        self._postponed.setdefault(run.job.queue, set()).add(run)
        self._notify()

    def on_finished(self, run: JobRun, error: Exception | None) -> None:
        self._runs.remove(run)
        if run in self._suspects:  # A suspect keeps its turn until now, because the next one's crash would lose its outcome.
            self._suspects.remove(run)
            active_jobs.remove_suspect(run)
            self._end_pause(run)
        if postponed := self._postponed.get(run.job.queue):
            postponed.discard(run)
            if not postponed:
                del self._postponed[run.job.queue]
        if error is not None:
            self._state.record_error(error)
        self._notify()

    def _notify(self) -> None:
        if not self._waiting:  # No request is sent until then, so waking the lease loop would only cost time.
            self._state.notify()

    def _start_waiting(self) -> None:
        while self._waiting:
            # The timer cannot fire while a handler blocks the event loop.
            if not self._state.is_leasing or time.monotonic() - self._received_at >= _MAX_WAIT_SECONDS:
                self._release_waiting()
                return
            if self._running >= self._concurrency or self._started_in_turn >= self.prefetch.starts_per_turn:
                return
            self._started_since_response += 1
            self._start(self._waiting.popleft())
            self._started_in_turn += 1
            if self._started_in_turn == 1:
                self._invoker.loop.call_soon(self._begin_turn)
        self._end_waiting()

    def _begin_turn(self) -> None:
        self._started_in_turn = 0
        self._start_waiting()

    def _release_waiting(self) -> None:
        while self._waiting:
            self._new_run(self._waiting.popleft()).release({"reason": _BUSY_REASON if self._state.is_leasing else STOPPED_REASON})
        self._end_waiting()

    def _end_waiting(self) -> None:
        if self._deadline:
            self._deadline.cancel()
            self._deadline = None
            self.prefetch.record_starts(self._started_since_response, time.monotonic() - self._received_at)
            self._notify()

    def _new_run(self, data: Json) -> JobRun:
        run = JobRun(self.api, self._invoker, self, data, self._received_at)
        self._runs.add(run)
        if self._sequences:
            run.job._sequence = self._sequences.get(run.job.id)
        return run

    def _start(self, data: Json) -> None:
        run = self._new_run(data)
        job, handlers = run.job, self._handlers[run.job.queue]
        handler = next(iter(handlers.values())) if job.type is None and len(handlers) == 1 else handlers.get(job.type)
        if handler is None:
            handler = handlers.get("*")
        if error := patching_error():  # An earlier handler has imported a module that applies the patches.
            self._state.record_error(error)
        if not self._state.is_leasing:
            run.release({"reason": STOPPED_REASON})
        elif handler is None:
            kind = "without a type" if job.type is None else f"of type {job.type}"
            if (job.queue, job.type) not in self._state.unhandled_types:
                self._state.unhandled_types.add((job.queue, job.type))
                logger.warning(
                    "Queue %s has jobs %s, which have no handler here and are left for other workers.", job.queue, kind
                )
            self._pull_ahead_from = time.monotonic() + _PULL_AHEAD_PAUSE_SECONDS
            run.release({"reason": f"The worker has no handler for jobs {kind}.", "delayMs": release_delay_ms(job)})
        elif job._has_unknown_state():
            if job.queue not in self._state.queues_with_unknown_states:
                self._state.queues_with_unknown_states.add(job.queue)
                logger.warning(
                    "Job %s in queue %s has a resume state of an unknown format. Such jobs are left for a newer worker.",
                    job.id,
                    job.queue,
                )
            self._pull_ahead_from = time.monotonic() + _PULL_AHEAD_PAUSE_SECONDS
            run.release({"reason": "The worker cannot read the job's resume state.", "delayMs": release_delay_ms(job)})
        elif not active_jobs.try_add(job, run):
            self._pull_ahead_from = time.monotonic() + _PULL_AHEAD_PAUSE_SECONDS
            run.release({"reason": "An earlier attempt is still running in this process.", "delayMs": _STILL_RUNNING_DELAY_MS})
        elif (is_suspect := suspects.is_suspect(data)) and not active_jobs.try_add_suspect(run):
            active_jobs.remove(job, run)
            self._release_suspect(run)
        else:
            context = self._invoker.context.copy()
            if self._capture:
                context.run(self._capture.current.set, job._logs)
            self._running += 1
            if watchdog := self._watchdog:
                watchdog.on_starting(run)
            if is_suspect:
                self._suspects.add(run)
                self._pausing_suspect = run
            run.start(handler, context, partial(self._await_other_suspects, run) if is_suspect else None)

    def _release_suspect(self, run: JobRun) -> None:
        self._suspects.add(run)
        self._pull_ahead_from = time.monotonic() + _PULL_AHEAD_PAUSE_SECONDS
        run.release(suspects.release_fields())

    async def _await_other_suspects(self, run: JobRun) -> None:
        await asyncio.sleep(0)  # An eager task would begin before the rest of the response is accepted.
        await self._state.until(lambda: len(self._suspects) == 1)
        self._invoker.loop.call_later(suspects.LEASE_PAUSE_SECONDS, self._end_pause, run)

    def _end_pause(self, run: JobRun) -> None:
        if self._pausing_suspect is run:
            self._pausing_suspect = None
            self._notify()
