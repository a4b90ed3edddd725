"""Decides how many jobs a worker leases beyond its free slots."""

import asyncio
import math
import time

_HORIZON_SECONDS = 0.05
"""A worker prefetches only the jobs that it expects to start within this time."""

_TURN_SECONDS = 0.002
_PAUSE_SECONDS = 60.0
_TICK_SECONDS = 0.25
_STALL_SECONDS = 1.0
"""A tenth of the shortest timeout that a prefetched job can have."""


class StallWatch:
    """Detects a blocked event loop, during which a response may have been waiting unread."""

    def __init__(self) -> None:
        self._has_stalled = False
        self._ticked_at = time.monotonic()
        self._tick()

    def stop(self) -> bool:
        """Returns whether the event loop has stalled."""
        self._timer.cancel()
        self._check()
        return self._has_stalled

    def _check(self) -> None:
        self._has_stalled |= time.monotonic() - self._ticked_at >= _STALL_SECONDS
        self._ticked_at = time.monotonic()

    def _tick(self) -> None:
        self._check()
        self._timer = asyncio.get_running_loop().call_later(_TICK_SECONDS, self._tick)


class Prefetch:
    """Estimates from the recent handlers how many jobs can start soon."""

    def __init__(self, maximum: int, concurrency: int) -> None:
        self.maximum = maximum
        self._concurrency = concurrency
        self._average_seconds: float | None = None
        self._window = 8.0
        self._paused_until = -math.inf

    @property
    def limit(self) -> int:
        average = self._average_seconds
        if average is None or average > _HORIZON_SECONDS or time.monotonic() < self._paused_until:
            return 0
        return math.floor(min(self.maximum, self._window, self._concurrency * _HORIZON_SECONDS / average))

    @property
    def starts_per_turn(self) -> float:
        """How many waiting jobs may start in one iteration of the event loop, so that timers and other tasks still run."""
        return _TURN_SECONDS / (self._average_seconds or _TURN_SECONDS)

    def record_handler(self, seconds: float) -> None:
        seconds = max(seconds, 1e-9)
        average = self._average_seconds
        self._average_seconds = seconds if average is None else average + (seconds - average) / 8

    def record_starts(self, count: int, seconds: float) -> None:
        """Records how fast waiting jobs started. For CPU-bound handlers, that is slower than the concurrency suggests."""
        self._window = max(1, count * _HORIZON_SECONDS / max(seconds, 1e-9))

    def pause(self) -> None:
        """Stops prefetching for a while, because a request has exceeded a node's `Limits:LeaseJobs`."""
        self._paused_until = time.monotonic() + _PAUSE_SECONDS
