"""The stream of job events."""

import asyncio
import contextlib
import json
import re
import ssl
from collections.abc import AsyncGenerator
from dataclasses import dataclass
from datetime import datetime
from urllib.parse import urlencode

import aiohttp

from .._connections import NoResponseError, Request, Sender, watched_timeout
from .._failover import NodeWatch
from .._transport import Transport

_IDLE_TIMEOUT_SECONDS = 40.0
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
    """Opens one stream with the usual failover. The sender that succeeds leaves its response in `stream`."""

    session: aiohttp.ClientSession
    stream: tuple[aiohttp.ClientResponse, NodeWatch | None]
    position: str | None

    async def events(self, queue: str | None, after: str | None) -> AsyncGenerator[JobEvent, None]:
        self.position = after
        async with aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar(), timeout=aiohttp.ClientTimeout()) as self.session:
            while True:
                await self.request("GET", "/v1/events" + ("" if queue is None else "?" + urlencode({"queue": queue})))
                response, watch = self.stream
                with contextlib.closing(response):
                    while (fields := await _read_fields(response, watch)) is not None:
                        self.position = fields.get("id", self.position)  # An id without data marks how far the node has read.
                        if event := _parse(fields):
                            yield event
                self._preferred = watch.replacement if watch and watch.replacement is not None else self._preferred + 1
                await asyncio.sleep(_RECONNECT_DELAY_SECONDS)

    def _connect(self, server: str) -> Sender:
        return _Opener(self, re.sub("//[^/]*@", "//", server, count=1), self._cluster.tls)


@dataclass
class _Opener:
    owner: EventTransport
    server: str
    tls: ssl.SSLContext

    async def send(
        self, request: Request, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> tuple[int, bytes]:
        owner = self.owner
        headers = request.headers | ({"Last-Event-ID": owner.position} if owner.position else {})
        try:
            async with watched_timeout(timeout_seconds, watch):
                response = await owner.session.get(
                    self.server + request.path, headers=headers, ssl=self.tls, allow_redirects=False
                )
                if response.status >= 300:
                    return response.status, await response.read()
        except (aiohttp.ClientError, OSError) as cause:
            raise NoResponseError.caused_by(cause, self.server, sent=False) from cause
        if response.content_type != "text/event-stream":
            response.close()
            return 200, b""  # The transport reports an invalid response.
        owner.stream = response, watch
        return 204, b""

    async def aclose(self) -> None:
        """The connections belong to the owner's session."""


async def _read_fields(response: aiohttp.ClientResponse, watch: NodeWatch | None) -> dict[str, str] | None:
    """Returns the next complete message, or None if the connection has ended or its node is no longer ready."""
    fields: dict[str, str] = {}
    with contextlib.suppress(aiohttp.ClientError, OSError):
        async with watched_timeout(_IDLE_TIMEOUT_SECONDS, watch):
            while (line := await response.content.readline()).endswith(b"\n"):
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
