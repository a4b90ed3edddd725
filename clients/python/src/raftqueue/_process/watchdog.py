"""Decides, inside a supervised process, when it must be replaced or killed."""

import asyncio
import faulthandler
import math
import os
import sys
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from .._job_run import JobRun
from .._leasing import stuck_watch
from .._state import WorkerState
from .channel import Status

EXIT_TIMEOUT_SECONDS = 15.0
"""How long the process may live after its grace period. A worker that is not stuck needs at most 11 seconds."""

MIN_SILENCE_SECONDS = 30.0
"""The event loop may be blocked for this long, or for the longest lease of the running jobs."""

EXIT_REASON = "it was still running after its grace period"

_HEARTBEAT_SECONDS = 1.0
_TIMEOUT_MARGIN_SECONDS = 1.0


@dataclass(frozen=True)
class Recycling:
    max_jobs: int | None = None
    max_memory_mib: int | None = None


class Watchdog:
    """Keeps postponing a timer that prints all stacks and ends the process.

    The timer belongs to `faulthandler`, so it needs neither the event loop, the interpreter lock nor the supervisor.
    """

    def __init__(self, state: WorkerState, concurrency: int, grace_seconds: float, recycling: Recycling, pipe: int) -> None:
        self._state = state
        self._is_serial = concurrency == 1
        self._recycling = recycling
        self._pipe = pipe
        self._status = Status(grace_seconds=grace_seconds, exit_seconds=EXIT_TIMEOUT_SECONDS)
        self._lock = threading.Lock()
        self._runs: set[JobRun] = set()
        self._ended_jobs = 0
        self._silence_seconds = MIN_SILENCE_SECONDS
        self._deadline = math.inf, ""
        self._deciding_run: JobRun | None = None
        self._exit_at = math.inf

    def beat(self) -> None:
        self._update()
        asyncio.get_running_loop().call_later(_HEARTBEAT_SECONDS, self.beat)

    def on_starting(self, run: JobRun) -> None:
        """Precedes the handler, which may never let the event loop run again."""
        self._runs.add(run)
        if not self._status.has_started_job or run.lease_seconds > self._silence_seconds or self._is_short(run):
            self._status.has_started_job = True
            self._update()

    def on_ended(self, run: JobRun) -> None:
        self._runs.remove(run)
        self._ended_jobs += 1
        if run is self._deciding_run:
            self._update()
        if self._status.replacement_reason:
            self._drain_if_idle()
        elif self._ended_jobs == self._recycling.max_jobs:
            self.request_replacement(f"it has run {self._ended_jobs} jobs")
        elif (limit := self._recycling.max_memory_mib) and (used := _resident_bytes() / 2**20) > limit:
            self.request_replacement(f"it uses {used:.0f} MiB of memory")

    def request_replacement(self, reason: str) -> None:
        """The process keeps leasing until the supervisor has room for a replacement, unless it can exit at once."""
        self._status.replacement_reason = self._status.replacement_reason or reason
        self._update()
        self._drain_if_idle()

    def drain(self) -> None:
        """Stops without a grace period's limit, because a long job would otherwise start over with every replacement."""
        self._state.stopping = True
        self._state.notify()

    def expect_exit(self, grace_seconds: float = 0, *, is_fatal: bool = False) -> None:
        """Limits the remaining life of the process. It can be called from any thread."""
        with self._lock:
            self._status.is_fatal |= is_fatal
            self._exit_at = min(self._exit_at, time.monotonic() + grace_seconds + EXIT_TIMEOUT_SECONDS)
        self._arm()

    def _is_short(self, run: JobRun) -> bool:
        """Whether a lone job's lease, which its timeout caps, limits the silence. A silent process never learns the timeout."""
        return self._is_serial and run.lease_seconds < MIN_SILENCE_SECONDS

    def _drain_if_idle(self) -> None:
        if all(run.is_stuck for run in self._runs):
            self.drain()

    def _update(self) -> None:
        now = time.monotonic()
        self._silence_seconds = max([MIN_SILENCE_SECONDS, *(run.lease_seconds for run in self._runs)])
        self._deciding_run = next((each for each in self._runs if self._is_short(each)), None)
        if self._deciding_run:
            self._silence_seconds = max(self._deciding_run.lease_seconds, _HEARTBEAT_SECONDS)
        reason = f"it did not respond for {self._silence_seconds:g} seconds (a longer lease allows more)"
        deadline = now + _HEARTBEAT_SECONDS + self._silence_seconds, reason
        if run := min((run for run in self._runs if self._is_serial or not run.lost), key=_timeout_at, default=None):
            # If there may be other jobs, the process is killed only if it cannot even cancel the handler.
            kill_at = run.timeout_at + _TIMEOUT_MARGIN_SECONDS + (0 if self._is_serial else stuck_watch.STUCK_SECONDS)
            if kill_at < deadline[0]:
                deadline, self._deciding_run = (kill_at, f"job {run.job.id} exceeded its timeout"), run
        self._deadline = deadline
        self._arm()

    def _arm(self) -> None:
        with self._lock:
            status = self._status
            status.deadline, status.deadline_reason = min(self._deadline, (self._exit_at, EXIT_REASON))
            status.send(self._pipe)
            if status.deadline < math.inf:
                faulthandler.dump_traceback_later(min(max(status.deadline - time.monotonic(), 0.001), 1e6), exit=True, file=2)


def _timeout_at(run: JobRun) -> float:
    return run.timeout_at


def _resident_bytes() -> int:
    if sys.platform == "linux":
        return int(Path("/proc/self/statm").read_bytes().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    else:
        import resource

        # Only the peak is available, and its unit depends on the system.
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
