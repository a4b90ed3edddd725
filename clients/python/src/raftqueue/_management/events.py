"""The stream of job events."""

import abc
import contextlib
import http.client
import json
import re
from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import dataclass, replace
from datetime import datetime
from urllib.parse import urlencode

from .._blocking import BlockingConnection
from .._connections import Request, Sender
from .._failover import GrowingTimeout, NodeWatch
from .._transport import BlockingTransport, Transport

IDLE_TIMEOUT_SECONDS = 40.0
"""A node writes to an idle stream every 15 seconds, so a longer silence means that the connection is dead."""

_RECONNECT_DELAY_SECONDS = 0.1


@dataclass(frozen=True, kw_only=True)
class JobEvent:
    """A change of a job's state.

    Attributes:
        id: The position in the stream, after which `watch` can resume.
        is_gap: Whether events may have been missed here. A gap has only an `id`.
        from_state: None if the job is new.
        to_state: None if the job was deleted before it finished.
    """

    id: str
    is_gap: bool = False
    job_id: str = ""
    queue: str = ""
    from_state: str | None = None
    to_state: str | None = None
    at: datetime | None = None


class EventTransport(Transport):
    """Opens one stream with the usual failover."""

    position: str | None
    watch: NodeWatch | None
    cleanup: contextlib.AsyncExitStack

    async def events(self, queue: str | None, after: str | None) -> AsyncGenerator[JobEvent, None]:
        self.position = after
        while True:
            async with contextlib.AsyncExitStack() as self.cleanup:
                await self.request("GET", "/v1/events" + ("" if queue is None else "?" + urlencode({"queue": queue})))
                while (fields := await self._read_message()) is not None:
                    self.position = fields.get("id", self.position)  # An id without data marks how far the node has read.
                    if event := _parse(fields):
                        yield event
            replacement = self.watch.replacement if self.watch else None
            self._preferred = self._preferred + 1 if replacement is None else replacement
            await self.pause(_RECONNECT_DELAY_SECONDS)

    def _connect(self, server: str) -> Sender:
        return _Opener(self, re.sub("//[^/]*@", "//", server, count=1))

    @abc.abstractmethod
    async def open(self, server: str, request: Request, timeout_seconds: float) -> tuple[int, str, bytes]:
        """Returns the status, the content type, and the body of an error. Adds the connection to `cleanup`."""

    @abc.abstractmethod
    async def _read_message(self) -> dict[str, str] | None:
        """Returns the next complete message, or None if the connection has ended or its node is no longer ready."""


class BlockingEventTransport(EventTransport, BlockingTransport):
    async def open(self, server: str, request: Request, timeout_seconds: float) -> tuple[int, str, bytes]:
        self._connection = BlockingConnection(server, self._cluster.tls, GrowingTimeout(timeout_seconds, timeout_seconds))
        self.cleanup.callback(self._connection.close)
        with self._connection.exchange(request, timeout_seconds, 0, self.watch) as response:
            self._response = self.cleanup.enter_context(response)
            return response.status, response.headers.get_content_type(), response.read() if response.status >= 300 else b""

    async def _read_message(self) -> dict[str, str] | None:
        async def read_line() -> bytes:
            return self._response.readline()

        self._connection.set_timeout(IDLE_TIMEOUT_SECONDS, self.watch)
        with contextlib.suppress(http.client.HTTPException, OSError):
            return await read_fields(read_line)
        return None


@dataclass
class _Opener:
    owner: EventTransport
    server: str

    async def send(
        self, request: Request, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> tuple[int, bytes]:
        await self.aclose()  # The previous attempt may have left a connection.
        owner = self.owner
        owner.watch = watch
        headers = request.headers | ({"Last-Event-ID": owner.position} if owner.position else {})
        status, content_type, error = await owner.open(self.server, replace(request, headers=headers), timeout_seconds)
        if status >= 300:
            return status, error
        # The transport reports a 200 without a body as an invalid response.
        return 204 if content_type == "text/event-stream" else 200, b""

    async def aclose(self) -> None:
        await self.owner.cleanup.aclose()


async def read_fields(read_line: Callable[[], Awaitable[bytes]]) -> dict[str, str] | None:
    fields: dict[str, str] = {}
    while (line := await read_line()).endswith(b"\n"):
        if not line.strip():
            return fields
        name, _, value = line.decode().partition(":")
        fields[name] = value.strip()
    return None


def _parse(fields: dict[str, str]) -> JobEvent | None:
    kind = fields.get("event", "message")
    if kind == "gap":
        return JobEvent(id=fields["id"], is_gap=True)
    if kind != "message" or "data" not in fields:  # Other kinds come from a newer server.
        return None
    data = json.loads(fields["data"])
    at = datetime.fromisoformat(data["at"])
    return JobEvent(
        id=fields["id"], job_id=data["job"], queue=data["queue"], from_state=data.get("from"), to_state=data.get("to"), at=at
    )
