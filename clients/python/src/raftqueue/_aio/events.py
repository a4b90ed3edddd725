"""Reads the stream of job events on an event loop."""

import contextlib

import aiohttp

from .._connections import NoResponseError, Request
from .._management.events import IDLE_TIMEOUT_SECONDS, EventTransport, read_fields
from .connections import watched_timeout
from .transport import AsyncTransport


class AsyncEventTransport(EventTransport, AsyncTransport):
    async def open(self, server: str, request: Request, timeout_seconds: float) -> tuple[int, str, bytes]:
        session = aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar(), timeout=aiohttp.ClientTimeout())
        self.cleanup.push_async_callback(session.close)
        try:
            async with watched_timeout(timeout_seconds, self.watch):
                self._response = response = await session.get(
                    server + request.path, headers=request.headers, ssl=self._cluster.tls, allow_redirects=False
                )
                self.cleanup.callback(response.close)
                return response.status, response.content_type, await response.read() if response.status >= 300 else b""
        except (aiohttp.ClientError, OSError) as cause:
            raise NoResponseError.caused_by(cause, server, sent=False) from cause

    async def _read_message(self) -> dict[str, str] | None:
        with contextlib.suppress(aiohttp.ClientError, OSError):
            async with watched_timeout(IDLE_TIMEOUT_SECONDS, self.watch):
                return await read_fields(self._response.content.readline)
        return None
