"""A client's connections. They cannot move between processes or event loops, so each of those has its own session."""

import abc
import os
from typing import TypeVar

from ._management.events import BlockingEventTransport, EventTransport
from ._models import Json
from ._options import milliseconds
from ._transport import BlockingTransport, Cluster, Transport, new_key

_T = TypeVar("_T", bound=Transport)


class Session:
    def __init__(self, transport: Transport) -> None:
        self.transport = transport

    async def enqueue(
        self, path: str, body: bytes, key: str | None, wait_seconds: float | None, trace_parent: str | None = None
    ) -> Json:
        query = "" if wait_seconds is None else f"?waitMs={milliseconds(wait_seconds)}"
        key = new_key() if key is None else key
        return await self.transport.request(
            "POST", f"{path}/jobs{query}", body, key=key, wait_seconds=wait_seconds or 0, trace_parent=trace_parent
        )

    async def enqueue_batched(self, path: str, job: bytes) -> Json:
        """Enqueues a job that may share its request with those of other callers."""
        return await self.enqueue(path, job, None, None)


class Sessions(abc.ABC):
    def __init__(self, cluster: Cluster, timeout_seconds: float | None, retry_seconds: float) -> None:
        self._cluster = cluster
        self._timeout_seconds = timeout_seconds
        self._retry_seconds = retry_seconds

    @abc.abstractmethod
    def current(self) -> Session:
        """Returns the caller's session, and creates it if necessary."""

    @abc.abstractmethod
    async def close_current(self) -> None: ...

    @abc.abstractmethod
    def new_event_transport(self) -> EventTransport: ...

    def _create(self, transport: type[_T]) -> _T:
        return transport(self._cluster, timeout_seconds=self._timeout_seconds, retry_seconds=self._retry_seconds)


class BlockingSessions(Sessions):
    def __init__(self, cluster: Cluster, timeout_seconds: float | None, retry_seconds: float) -> None:
        super().__init__(cluster, timeout_seconds, retry_seconds)
        self._by_process: dict[int, Session] = {}  # uWSGI forks without running Python's fork hooks.

    def current(self) -> Session:
        if session := self._by_process.get(os.getpid()):
            return session
        return self._by_process.setdefault(os.getpid(), Session(self._create(BlockingTransport)))

    async def close_current(self) -> None:
        if session := self._by_process.pop(os.getpid(), None):
            await session.transport.aclose()

    def new_event_transport(self) -> EventTransport:
        return self._create(BlockingEventTransport)
