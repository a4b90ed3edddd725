"""A worker process that a supervisor has started."""

import contextlib
import os
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable

from .._worker import Worker
from .channel import DRAIN, Status, open_status_pipe
from .group import guard_own_group
from .watchdog import EXIT_REASON, EXIT_TIMEOUT_SECONDS, Recycling, Watchdog


def run_child(load: Callable[[], Worker], recycling: Recycling) -> int:
    """Loads and runs the worker, and returns the exit code."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C during the import needs no traceback.
    if "PYTHONBREAKPOINT" not in os.environ and sys.breakpointhook is sys.__breakpointhook__:
        sys.breakpointhook = _reject_breakpoint
    pipe = open_status_pipe()
    listener = _Listener()
    listener.start()
    try:
        guard_own_group()
        worker = load()
    except (Exception, SystemExit):
        traceback.print_exc()
        Status(time.monotonic() + EXIT_TIMEOUT_SECONDS, EXIT_REASON, has_failed_import=True).send(pipe)
        return 1
    watchdog = worker._watchdog = Watchdog(worker._state, worker._concurrency, worker._grace_seconds, recycling, pipe)
    listener.loaded = worker, watchdog
    try:
        worker.run()
    except (Exception, SystemExit):
        traceback.print_exc()
        watchdog.expect_exit(is_fatal=True)
        return 1
    watchdog.expect_exit()  # The interpreter waits for the threads that handlers have left behind.
    return 0


def _reject_breakpoint(*args: object, **kwargs: object) -> None:
    raise RuntimeError("A supervised process has no terminal for a debugger. Run the worker with --processes 0.")


class _Listener(threading.Thread):
    """Stops the worker when the supervisor asks for that or dies."""

    def __init__(self) -> None:
        super().__init__(name="raftqueue-supervisor", daemon=True)
        self.loaded: tuple[Worker, Watchdog] | None = None
        # Handlers and their subprocesses must not read from the pipe.
        self._pipe = os.dup(0)
        with open(os.devnull, "rb") as nothing:
            os.dup2(nothing.fileno(), 0)

    def run(self) -> None:
        request = os.read(self._pipe, 1)
        if self.loaded is None:
            os._exit(0)  # The import has not finished, so no job is leased.
        worker, watchdog = self.loaded
        if request == DRAIN:  # It is sent at most once, and never after a request to stop.
            _call_on_loop(worker, watchdog.drain)
            os.read(self._pipe, 1)
        watchdog.expect_exit(worker._grace_seconds)
        worker.stop()
        if os.read(self._pipe, 1):
            watchdog.expect_exit()
            _call_on_loop(worker, worker._state.end_grace_period)


def _call_on_loop(worker: Worker, callback: Callable[[], None]) -> None:
    if loop := worker._loop:
        with contextlib.suppress(RuntimeError):  # The loop is closed if the worker has already stopped.
            loop.call_soon_threadsafe(callback)
