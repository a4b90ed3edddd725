"""A supervisor's view of one worker process."""

import asyncio
import contextlib
import json
import math
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Sequence

from .channel import DRAIN, STOP, Status, spawn_options
from .group import kill_group
from .watchdog import EXIT_REASON

# A process that is still starting, or already exiting, has no handlers for a signal that is sent to every process.
_CLEAN_EXIT_CODES = (0, -signal.SIGINT, -signal.SIGTERM)

_CHECK_SECONDS = 0.5
_MAX_OVERDUE_CHECKS = 4
"""Gives the process time to print its stacks, and a supervisor that was suspended time to read the latest status."""


class WorkerProcess:
    """Starts a process. `on_change` is called on the event loop after each status, and when the process has ended."""

    def __init__(self, command: Sequence[str], on_change: Callable[[], None]) -> None:
        self.status = Status()
        self.has_ended = False
        self._on_change = on_change
        self._loop = asyncio.get_running_loop()
        self._stop_times: list[float] = []
        read_end, write_end = os.pipe()
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, bufsize=0, **spawn_options(write_end))
        os.close(write_end)
        self.id = self._process.pid
        # An event loop cannot watch an anonymous pipe on Windows.
        self._reader = threading.Thread(target=self._read, args=[read_end], daemon=True)
        self._reader.start()
        threading.Thread(target=self._wait, daemon=True).start()
        self._check(0)

    @property
    def has_ended_cleanly(self) -> bool:
        return self._process.returncode in _CLEAN_EXIT_CODES

    @property
    def ending(self) -> str:
        if not self.has_ended_cleanly and (reason := self._overdue_reason()):
            return f"was killed, because {reason}"
        code = self._process.returncode
        return f"exited with code {code}" if code >= 0 else f"was killed by signal {-code}"

    def drain(self) -> None:
        self._send(DRAIN)

    def stop(self) -> None:
        """Starts the grace period, or ends it if it has started."""
        self._stop_times.append(time.monotonic())
        self._send(STOP)

    def _send(self, request: bytes) -> None:
        if self._process.stdin and not self.has_ended:
            with contextlib.suppress(OSError):  # The process has just exited.
                self._process.stdin.write(request)

    def _overdue_reason(self) -> str:
        status = self.status
        first, second, *_ = *self._stop_times, math.inf, math.inf
        exit_at = min(first + status.grace_seconds, second) + status.exit_seconds
        deadline, reason = min((status.deadline, status.deadline_reason), (exit_at, EXIT_REASON))
        return reason if time.monotonic() >= deadline else ""

    def _check(self, overdue_checks: int) -> None:
        overdue_checks = overdue_checks + 1 if self._overdue_reason() else 0
        if overdue_checks > _MAX_OVERDUE_CHECKS:
            self._process.kill()
        elif not self.has_ended:
            self._loop.call_later(_CHECK_SECONDS, self._check, overdue_checks)

    def _read(self, pipe: int) -> None:
        with open(pipe, "rb") as lines:
            for line in lines:
                self.status = Status(**json.loads(line))
                self._loop.call_soon_threadsafe(self._on_change)

    def _wait(self) -> None:
        self._process.wait()
        kill_group(self.id)
        self._reader.join(5)  # A fork that has left the group keeps the pipe open.
        self._loop.call_soon_threadsafe(self._end)

    def _end(self) -> None:
        self.has_ended = True
        if self._process.stdin:
            self._process.stdin.close()
        self._on_change()
