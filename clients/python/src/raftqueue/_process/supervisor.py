"""Keeps a number of worker processes running."""

import asyncio
import contextlib
import os
import signal
import time
from asyncio.subprocess import PIPE, Process
from collections.abc import Sequence

from .._logs import log_to_standard_error, logger
from .child import FATAL_EXIT_CODE, SUPERVISED_VARIABLE
from .signals import handle_signals, restore_signals

_FIRST_DELAY_SECONDS = 0.25
_MAX_DELAY_SECONDS = 30.0
_STABLE_SECONDS = 60.0
"""A process that has run this long is restarted after the first delay again."""

# A process that is still starting, or already exiting, has no handlers for a signal that is sent to the whole group.
_CLEAN_EXIT_CODES = (0, -signal.SIGINT, -signal.SIGTERM)


def supervise(command: Sequence[str], count: int) -> int:
    """Runs the processes until a signal or a fatal error stops them, and returns the exit code."""
    log_to_standard_error()
    try:
        return asyncio.run(_Supervisor(command).run(count))
    finally:
        restore_signals()


class _Supervisor:
    def __init__(self, command: Sequence[str]) -> None:
        self._process = command
        self._processes: set[Process] = set()
        self._stopping = asyncio.Event()
        self._stop_requests = 0
        self._failed = False

    async def run(self, count: int) -> int:
        handle_signals(asyncio.get_running_loop(), self._request_stop)
        await asyncio.gather(*(self._keep_running() for _ in range(count)))
        return 1 if self._failed else 0

    async def _keep_running(self) -> None:
        delay = _FIRST_DELAY_SECONDS
        while not self._stopping.is_set():
            started_at = time.monotonic()
            process_id, code = await self._run_process()
            ending = f"exited with code {code}" if code >= 0 else f"was killed by signal {-code}"
            if self._stopping.is_set():
                if code not in _CLEAN_EXIT_CODES:
                    logger.error("Worker process %d %s.", process_id, ending)
                    self._failed = True
            elif code == FATAL_EXIT_CODE:
                logger.error("Worker process %d failed with an error that a restart would repeat.", process_id)
                self._failed = True
                self._request_stop()
            else:
                if time.monotonic() - started_at >= _STABLE_SECONDS:
                    delay = _FIRST_DELAY_SECONDS
                logger.warning("Worker process %d %s. Restarting it in %g seconds.", process_id, ending, delay)
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(self._stopping.wait(), delay)
                delay = min(delay * 2, _MAX_DELAY_SECONDS)

    async def _run_process(self) -> tuple[int, int]:
        process = await asyncio.create_subprocess_exec(*self._process, stdin=PIPE, env=os.environ | {SUPERVISED_VARIABLE: "1"})
        logger.info("Started worker process %d.", process.pid)
        self._processes.add(process)
        _send_stop_requests(process, self._stop_requests)  # Signals may have arrived while the process was being created.
        code = await process.wait()
        self._processes.remove(process)
        return process.pid, code

    def _request_stop(self) -> None:
        logger.info("Ending the grace period." if self._stopping.is_set() else "Stopping the worker processes.")
        self._stopping.set()
        self._stop_requests += 1
        for process in self._processes:
            _send_stop_requests(process, 1)


def _send_stop_requests(process: Process, count: int) -> None:
    if process.stdin and not process.stdin.is_closing():
        process.stdin.write(b"." * count)
