"""Reports a handler that ignores its cancellation."""

import asyncio
import sys
import traceback
from collections.abc import Callable
from typing import Any

from .._logs import logger
from .._running_job import RunningJob

STUCK_SECONDS = 5.0

Runner = asyncio.Task[Any] | int | None
"""The task, or the id of the thread, that runs a handler or a step."""


class StuckWatch:
    """Watches one job from its cancellation until its handler ends."""

    def __init__(
        self, job: RunningJob, cause: str, runners: Callable[[], list[Runner]], on_change: Callable[[RunningJob, bool], None]
    ) -> None:
        self.is_stuck = False
        self._job = job
        self._cause = cause
        self._runners = runners
        self._on_change = on_change
        self._wait()

    def cancel(self) -> None:
        self._timer.cancel()

    def on_handler_ended(self) -> None:
        if self.is_stuck:
            self.is_stuck = False
            logger.warning("The stuck handler of job %s has ended.", self._job.id)
            self._on_change(self._job, False)

    def _wait(self) -> None:
        loop = asyncio.get_running_loop()
        # A batch call is cancelled only with its last job.
        if (batch := self._job._batch) and batch.is_needed:
            self._timer = loop.call_later(STUCK_SECONDS / 10, self._wait)
        else:
            self._timer = loop.call_later(STUCK_SECONDS, self._report)

    def _report(self) -> None:
        self.is_stuck = True
        logger.error(
            "The handler of job %s in queue %s is stuck in its slot. It was asked to stop %g seconds ago, because %s.\n%s",
            self._job.id,
            self._job.queue,
            STUCK_SECONDS,
            self._cause,
            "\n".join(map(_stack, dict.fromkeys(self._runners()))).strip("\n"),
        )
        self._on_change(self._job, True)


def _stack(runner: Runner) -> str:
    if isinstance(runner, int):
        frame = sys._current_frames().get(runner)
        return "".join(traceback.format_stack(frame)) if frame else ""
    # Task.get_stack returns only the outermost frame of a suspended coroutine.
    frames = []
    awaited: Any = runner.get_coro() if runner else None
    while frame := getattr(awaited, "cr_frame", None):
        frames.append((frame, frame.f_lineno))
        awaited = awaited.cr_await
    return "".join(traceback.StackSummary.extract(iter(frames)).format())
