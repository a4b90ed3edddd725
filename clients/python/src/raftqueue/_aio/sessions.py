"""The sessions of an `AsyncClient`."""

import asyncio

from .._batcher import Batcher
from .._management.events import EventTransport
from .._models import Json
from .._options import encode_list
from .._sessions import Session, Sessions
from .._transport import Cluster, Transport
from .events import AsyncEventTransport
from .transport import AsyncTransport

_FULL_QUEUE_WAIT_SECONDS = 10.0


class _BatchingSession(Session):
    def __init__(self, transport: Transport) -> None:
        super().__init__(transport)
        self.enqueues = Batcher(self._send_batch)

    async def enqueue_batched(self, path: str, job: bytes) -> Json:
        return await self.enqueues.submit(path, job)

    async def _send_batch(self, path: str, jobs: list[bytes], elapsed_seconds: float) -> list[Json]:
        # The parts of a rejected batch wait for room in a full queue only for the rest of the default time.
        wait_seconds = None if elapsed_seconds < 1 else max(0, _FULL_QUEUE_WAIT_SECONDS - elapsed_seconds)
        if len(jobs) == 1:
            return [await self.enqueue(path, jobs[0], None, wait_seconds)]
        return list((await self.enqueue(path, encode_list("jobs", jobs), None, wait_seconds))["jobs"])


class AsyncSessions(Sessions):
    """A module-level client may see several event loops: one per `asyncio.run`, per thread or per forked process."""

    def __init__(self, cluster: Cluster, timeout_seconds: float | None, retry_seconds: float) -> None:
        super().__init__(cluster, timeout_seconds, retry_seconds)
        self._by_loop: dict[asyncio.AbstractEventLoop, _BatchingSession] = {}

    def current(self) -> Session:
        loop = asyncio.get_running_loop()
        if loop not in self._by_loop:
            for known in list(self._by_loop):
                if known.is_closed():
                    self._by_loop.pop(known, None)
            self._by_loop[loop] = _BatchingSession(self._create(AsyncTransport))
        return self._by_loop[loop]

    async def close_current(self) -> None:
        if session := self._by_loop.pop(asyncio.get_running_loop(), None):
            await session.enqueues.join()
            await session.transport.aclose()

    def new_event_transport(self) -> EventTransport:
        return self._create(AsyncEventTransport)
