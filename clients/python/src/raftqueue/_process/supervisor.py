"""Keeps a number of worker processes running."""

import asyncio
import contextlib
import time
from collections.abc import Sequence

from .._logs import log_to_standard_error, logger
from .._state import WorkerState
from .signals import handle_signals, restore_signals
from .worker_process import WorkerProcess

_FIRST_DELAY_SECONDS = 0.25
_MAX_DELAY_SECONDS = 30.0
_STABLE_SECONDS = 60.0
"""A process that has run this long is restarted after the first delay again."""

_MAX_DRAINING_PER_PROCESS = 2
"""Bounds the memory in use. With only one, a single long job would hold up every later replacement."""


def supervise(command: Sequence[str], count: int) -> int:
    """Runs the processes until a signal or a fatal error stops them, and returns the exit code."""
    log_to_standard_error()
    try:
        return asyncio.run(_Supervisor(command, count).run())
    finally:
        restore_signals()


class _Supervisor:
    def __init__(self, command: Sequence[str], count: int) -> None:
        self._command = command
        self._count = count
        self._processes: set[WorkerProcess] = set()
        self._draining = 0
        self._state = WorkerState()
        self._tasks = asyncio.TaskGroup()
        self._failed = False
        self._has_run_job = False

    async def run(self) -> int:
        handle_signals(asyncio.get_running_loop(), self._request_stop)
        async with self._tasks:
            for _ in range(self._count):
                self._tasks.create_task(self._keep_running())
        return 1 if self._failed else 0

    async def _keep_running(self) -> None:
        delay = _FIRST_DELAY_SECONDS
        while not self._state.stopping:
            started_at = time.monotonic()
            process = await self._run_process()
            self._has_run_job |= any(each.status.has_started_job for each in self._processes)
            # An import that has worked before may have failed only because a database is briefly unavailable.
            process.status.is_fatal |= process.status.has_failed_import and not self._has_run_job
            # A job that crashes has its own backoff, and delaying the restart would only hold up the other jobs.
            if process.status.has_started_job or time.monotonic() - started_at >= _STABLE_SECONDS:
                delay = _FIRST_DELAY_SECONDS
            if self._state.stopping or process.status.is_fatal:
                self._conclude(process)
            elif reason := process.status.replacement_reason:
                logger.info("Replacing worker process %d, because %s.", process.id, reason)
                process.drain()
                self._draining += 1
                self._tasks.create_task(self._await_drain(process))
            else:
                self._processes.remove(process)
                logger.warning("Worker process %d %s. Restarting it in %g seconds.", process.id, process.ending, delay)
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(self._state.until(lambda: self._state.stopping), delay)
                delay = min(delay * 2, _MAX_DELAY_SECONDS)

    async def _run_process(self) -> WorkerProcess:
        """Returns when the process has ended or can be replaced."""
        process = WorkerProcess(self._command, self._state.notify)
        logger.info("Started worker process %d.", process.id)
        self._processes.add(process)
        await self._state.until(lambda: process.has_ended or self._can_replace(process))
        return process

    def _can_replace(self, process: WorkerProcess) -> bool:
        if self._state.stopping or process.status.is_fatal or not process.status.replacement_reason:
            return False
        return self._draining < _MAX_DRAINING_PER_PROCESS * self._count

    async def _await_drain(self, process: WorkerProcess) -> None:
        await self._state.until(lambda: process.has_ended)
        logger.info("Worker process %d, which was replaced, has ended.", process.id)
        self._conclude(process)
        self._draining -= 1
        self._state.notify()

    def _conclude(self, process: WorkerProcess) -> None:
        self._processes.remove(process)
        if process.status.is_fatal:
            logger.error("Worker process %d failed with an error that a restart would repeat.", process.id)
            self._failed = True
            if not self._state.stopping:
                self._request_stop()
        elif not process.has_ended_cleanly:
            logger.error("Worker process %d %s.", process.id, process.ending)
            self._failed |= self._state.stopping

    def _request_stop(self) -> None:
        logger.info("Ending the grace period." if self._state.stopping else "Stopping the worker processes.")
        self._state.stopping = True
        self._state.notify()
        for process in self._processes:
            process.stop()
