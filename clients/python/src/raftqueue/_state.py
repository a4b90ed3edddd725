"""Whether a worker is running or stopping."""

import asyncio
from collections.abc import Callable

from ._logs import logger
from ._running_job import RunningJob


class WorkerState:
    """Shared by the parts of a worker. Call `notify` after any change that another part waits for."""

    def __init__(self) -> None:
        self.stopping = False
        self.unhandled_types: set[tuple[str, str | None]] = set()  # Each is paired with its queue.
        self.queues_with_unknown_states: set[str] = set()
        self.grace_is_over = False
        self.error: BaseException | None = None
        self.stuck_jobs: tuple[RunningJob, ...] = ()
        self._changed = asyncio.Event()

    @property
    def is_leasing(self) -> bool:
        return not self.stopping and self.error is None

    def notify(self) -> None:
        self._changed.set()

    async def until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            self._changed.clear()
            await self._changed.wait()

    def end_grace_period(self) -> None:
        self.stopping = self.grace_is_over = True
        self.notify()

    def record_error(self, error: BaseException | None) -> None:
        """Stops the worker if there is an error."""
        if error is not None and self.error is None:
            logger.error("The worker is stopping: %s", error)
            self.error = error
        self.notify()
