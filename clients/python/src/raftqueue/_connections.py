"""The connections to one node."""

import asyncio
import contextlib
import functools
import math
import ssl
import time
from collections.abc import AsyncIterator

import httpx

_SLOTS = 32
_MAX_SLOT_SECONDS = 1.0


class Connections:
    """A pool that stays usable when an application makes thousands of concurrent calls.

    The pool of httpx examines all of its connections for every request, so each of its transports gets only one request at a
    time. Unlike `httpx.AsyncClient`, a bare transport also has no redirects, cookies or proxies, and does not log requests.
    """

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._slots = asyncio.Semaphore(_SLOTS)
        self._tls = tls
        self._idle: list[httpx.AsyncHTTPTransport] = []
        self._max_idle = _SLOTS
        self._responded_at = -math.inf

    @contextlib.asynccontextmanager
    async def slot(self, timeout_seconds: float) -> AsyncIterator[None]:
        """Waits for a request's turn. Raises `TimeoutError` if the node sends no response to any request for that long."""
        while not await self._acquire_slot(timeout_seconds):
            if time.monotonic() - self._responded_at >= timeout_seconds:
                raise TimeoutError
        # A slow request, such as one that waits for room in a queue, delays the others only for a limited time.
        release_once = functools.cache(self._slots.release)
        timer = asyncio.get_running_loop().call_later(_MAX_SLOT_SECONDS, release_once)
        try:
            yield
        finally:
            timer.cancel()
            release_once()

    async def _acquire_slot(self, timeout_seconds: float) -> bool:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_seconds):
                return await self._slots.acquire()
        return False

    async def send(self, request: httpx.Request) -> httpx.Response:
        connection = self._idle.pop() if self._idle else httpx.AsyncHTTPTransport(verify=self._tls)
        # If the request fails or is cancelled, httpx closes its connection.
        response = await connection.handle_async_request(request)
        try:
            await response.aread()
        finally:
            await response.aclose()
        self._responded_at = time.monotonic()
        if len(self._idle) < self._max_idle:
            self._idle.append(connection)
        else:
            await connection.aclose()
        return response

    async def aclose(self) -> None:
        """Closes the idle connections now, and each of the others after its response."""
        self._max_idle = 0
        while self._idle:
            await self._idle.pop().aclose()
