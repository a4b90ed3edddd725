"""Decides how long a request waits for a node."""

import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

CHECK_INTERVAL_SECONDS = 0.25
PROBE_TIMEOUT_SECONDS = 10.0
_PROBE_INTERVAL_SECONDS = 1.5
_MAX_SILENCE_SECONDS = 1.0
_MAX_RESULT_AGE_SECONDS = 2.0
_MEMORY_SECONDS = 60.0


class GrowingTimeout:
    """A timeout that grows to twice the longest recent duration of its work, so that work which is always slow still completes.

    It returns to its initial value a minute after the work was last slow.
    """

    def __init__(self, initial_seconds: float, max_seconds: float) -> None:
        self.initial_seconds = self._grown_seconds = initial_seconds
        self._max_seconds = max_seconds
        self._expires_at = -math.inf

    @property
    def current_seconds(self) -> float:
        return self._grown_seconds if time.monotonic() < self._expires_at else self.initial_seconds

    def record(self, duration_seconds: float) -> None:
        """Records how long the work ran until it succeeded or timed out."""
        current = self.current_seconds
        if duration_seconds >= current / 4:
            self._grown_seconds = min(max(2 * duration_seconds, current), self._max_seconds)
            self._expires_at = time.monotonic() + _MEMORY_SECONDS


@dataclass
class _State:
    """The first two fields describe a node's latest probe, and the others the latest one that has ended."""

    thread: threading.Thread | None = None
    started_at: float = -math.inf
    status: int | None = None
    ended_at: float = -math.inf
    duration_seconds: float = 0

    @property
    def is_pending(self) -> bool:
        return self.thread is not None and self.thread.is_alive()  # A forked child does not wait for its parent's probe.


class ReadinessProbes:
    """Probes the readiness of nodes while requests are waiting. The requests of a transport share the probes.

    `probe` blocks, and returns a node's HTTP status, or 0 if there was no response. It runs on its own thread, so that a blocked
    event loop or a full connection pool does not make a node look silent.
    """

    def __init__(self, count: int, probe: Callable[[int], int]) -> None:
        self._states = [_State() for _ in range(count)]
        self._probe = probe

    def was_ready(self, server: int) -> bool:
        """Returns whether a recent probe found the node ready."""
        state = self._states[server]
        return state.status == 200 and time.monotonic() - state.ended_at < _MAX_RESULT_AGE_SECONDS

    def find_replacement(self, server: int) -> int | None:
        """Starts the probes that are due, and returns a ready node if this one is unready or silent."""
        now, states = time.monotonic(), self._states
        status = self._refresh(server, now)
        # Other statuses, such as the 404 of a proxy that does not route the probe, say nothing about the node.
        is_unready = status is not None and (status == 0 or status >= 500)
        silence_seconds = now - states[server].started_at if states[server].is_pending else 0
        if not is_unready and silence_seconds < _MAX_SILENCE_SECONDS:
            return None
        for offset in range(1, len(states)):
            other = (server + offset) % len(states)
            is_ready = self._refresh(other, now) == 200
            # If the other node's probe was slow too, the cause is probably this process or its network.
            if is_ready and (is_unready or silence_seconds >= _MAX_SILENCE_SECONDS + 2 * states[other].duration_seconds):
                return other
        return None

    def _refresh(self, server: int, now: float) -> int | None:
        """Starts a probe if one is due, and returns the status of the last one if that is recent."""
        state = self._states[server]
        if not state.is_pending and now - state.started_at >= _PROBE_INTERVAL_SECONDS:
            state.started_at = now
            state.thread = threading.Thread(target=self._run, args=[server, now], name="raftqueue-probe", daemon=True)
            try:
                state.thread.start()
            except RuntimeError:  # An exiting interpreter starts no threads. The request still has its timeout.
                return None
        return state.status if now - state.ended_at < _MAX_RESULT_AGE_SECONDS else None

    def _run(self, server: int, started_at: float) -> None:
        status = self._probe(server)
        now = time.monotonic()
        self._states[server] = _State(None, started_at, status, now, now - started_at)


class NodeWatch:
    """Decides whether one attempt should stop waiting for its node.

    `moves` is how often the request has already left a node. Each move doubles the time before the first probe, so that
    misleading probes cannot keep a slow request from completing.
    """

    def __init__(self, probes: ReadinessProbes, server: int, moves: int) -> None:
        self.replacement: int | None = None
        self._probes = probes
        self._server = server
        self._probe_from = time.monotonic() + _PROBE_INTERVAL_SECONDS * 2.0**moves

    @property
    def seconds_until_check(self) -> float:
        return max(CHECK_INTERVAL_SECONDS, self._probe_from - time.monotonic())

    def should_leave(self) -> bool:
        if self.replacement is None and time.monotonic() >= self._probe_from:
            self.replacement = self._probes.find_replacement(self._server)
        return self.replacement is not None
