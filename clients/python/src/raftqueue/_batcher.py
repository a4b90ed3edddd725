"""Combines concurrent calls into shared requests."""

import asyncio
import contextvars
import copy
import time
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from ._diagnosis import UNDELIVERABLE, is_undeliverable
from ._errors import RaftQueueError, RequestFailedError
from ._models import Json

_MAX_ITEMS = 1000
_MAX_BYTES = 1_000_000  # A default nginx accepts 1 MiB.
_MAX_WAIT_SECONDS = 1.0

_Call = tuple[bytes, asyncio.Future[Json]]


class Batcher:
    """Sends a call at once if its lane is idle. Otherwise the call joins the next request, so batches grow with the load.

    `send` receives the lane, the items, and the seconds since they were first sent. It returns one result per item.
    Items that are `idempotent` are also sent again in smaller requests if they are undeliverable, which is an unknown outcome.
    """

    def __init__(self, send: Callable[[str, list[bytes], float], Awaitable[list[Json]]], *, idempotent: bool = False) -> None:
        self._send = send
        self._idempotent = idempotent
        self._lanes: dict[str, deque[_Call]] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    def submit(self, lane: str, item: bytes) -> asyncio.Future[Json]:
        """Returns the item's future result. Cancelling it drops the item if it is unsent, and affects no other call."""
        future: asyncio.Future[Json] = asyncio.get_running_loop().create_future()
        if lane in self._lanes:
            self._lanes[lane].append((item, future))
        else:
            self._lanes[lane] = deque([(item, future)])  # An eager task factory starts the task before `_spawn` returns.
            self._spawn(self._drain(lane))
        return future

    async def join(self) -> None:
        """Waits until every submitted call has its result."""
        while self._tasks:
            await asyncio.wait(self._tasks)

    async def abort(self) -> None:
        for task in self._tasks:
            task.cancel()
        await self.join()

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        # The task works for all callers, so it must not inherit the context variables of one.
        task = asyncio.create_task(work, context=contextvars.Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def _drain(self, lane: str) -> None:
        try:
            while calls := _take(self._lanes[lane]):
                # A slow request, such as one that waits for room in a queue, delays the next one only for a limited time.
                await asyncio.wait([self._spawn(self._deliver(lane, calls, time.monotonic()))], timeout=_MAX_WAIT_SECONDS)
        finally:
            del self._lanes[lane]

    async def _deliver(self, lane: str, calls: list[_Call], started_at: float) -> None:
        calls = [call for call in calls if not call[1].done()]
        if not calls:
            return
        try:
            results = await self._send(lane, [item for item, _ in calls], time.monotonic() - started_at)
            for (_, future), result in zip(calls, results, strict=True):
                if not future.done():
                    future.set_result(result)
            return
        except Exception as error:
            if len(calls) == 1 or not ((self._idempotent and is_undeliverable(error)) or _depends_on_content(error)):
                for _, future in calls:
                    if not future.done():
                        future.set_exception(error if len(calls) == 1 else copy.copy(error))
                return
            was_diagnosed = isinstance(error, RaftQueueError) and error.code == UNDELIVERABLE
        middle = len(calls) // 2
        if was_diagnosed:  # A diagnosis takes time, for which the other half must not wait.
            await asyncio.gather(*(self._deliver(lane, half, started_at) for half in (calls[:middle], calls[middle:])))
            return
        await self._deliver(lane, calls[:middle], started_at)
        await self._deliver(lane, calls[middle:], started_at)


def _take(waiting: deque[_Call]) -> list[_Call]:
    calls: list[_Call] = []
    size = 0
    while waiting and len(calls) < _MAX_ITEMS:
        size += len(waiting[0][0])
        if calls and size > _MAX_BYTES:
            break
        calls.append(waiting.popleft())
    return calls


def _depends_on_content(error: Exception) -> bool:
    """Returns whether a node may accept a part of the batch that it rejected.

    A batch with an unknown outcome is never split, because its parts would be sent with new idempotency keys.
    """
    if not isinstance(error, RequestFailedError):
        return False
    is_full = error.code in ("queue_full", "quota_exceeded")
    return is_full or error.status == 501 or (400 <= error.status < 500 and error.status not in (401, 429))
