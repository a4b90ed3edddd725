"""A worker process that a supervisor has started.

Standard input is a pipe from the supervisor, which writes one byte for each signal that it receives. Forwarding the signals
themselves would count Ctrl-C twice, because a terminal sends it to every process. The pipe also closes if the supervisor dies.
"""

import contextlib
import faulthandler
import os
import signal
import threading
import traceback
from collections.abc import Callable

from .._worker import Worker

SUPERVISED_VARIABLE = "RAFTQUEUE_SUPERVISED"

FATAL_EXIT_CODE = 3
"""The worker could not be imported or raised an error, so a restart would fail again."""

EXIT_TIMEOUT_SECONDS = 15.0
"""How long the process may live after its grace period. A worker that is not stuck needs at most 11 seconds."""

_MAX_TIMEOUT_SECONDS = 1e6  # The grace period can be infinite.


def run_child(load: Callable[[], Worker]) -> int:
    """Loads and runs the worker, and returns the exit code."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C during the import needs no traceback.
    listener = _Listener()
    listener.start()
    try:
        listener.worker = load()
        listener.worker.run()
    except (Exception, SystemExit):
        traceback.print_exc()
        return FATAL_EXIT_CODE
    return 0


class _Listener(threading.Thread):
    """Stops the worker when the supervisor asks for that or dies."""

    def __init__(self) -> None:
        super().__init__(name="raftqueue-supervisor", daemon=True)
        self.worker: Worker | None = None
        # Handlers and their subprocesses must not read from the pipe.
        self._pipe = os.dup(0)
        with open(os.devnull, "rb") as nothing:
            os.dup2(nothing.fileno(), 0)

    def run(self) -> None:
        os.read(self._pipe, 1)
        if (worker := self.worker) is None:
            os._exit(0)  # The import has not finished, so no job is leased.
        _exit_after(worker._grace_seconds + EXIT_TIMEOUT_SECONDS)
        worker.stop()
        if os.read(self._pipe, 1):
            _exit_after(EXIT_TIMEOUT_SECONDS)
            if loop := worker._loop:
                with contextlib.suppress(RuntimeError):  # The loop is closed if the worker has already stopped.
                    loop.call_soon_threadsafe(worker._state.end_grace_period)


def _exit_after(seconds: float) -> None:
    """Prints all stacks and ends the process, even if its event loop is blocked or it waits for a thread at exit."""
    faulthandler.dump_traceback_later(min(seconds, _MAX_TIMEOUT_SECONDS), exit=True, file=2)
