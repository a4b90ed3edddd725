"""An event loop's connections to one node."""

import asyncio
import contextlib
import math
import re
import socket
import ssl
import struct
import time
import weakref
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any

import aiohttp

from .._connections import KEEP_ALIVE_SECONDS, NoResponseError, Request, is_readable, new_connect_timeout
from .._failover import NodeWatch

_SLOTS = 32
_MAX_PLAIN_BODY_BYTES = 1 << 20


class _Connection(aiohttp.TCPConnector):
    """A connector that serves one request at a time, so that it can record whether that request may have been sent."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        super().__init__(ssl=tls, resolver=aiohttp.ThreadedResolver(), use_dns_cache=False, keepalive_timeout=KEEP_ALIVE_SECONDS)
        self.sent = False
        self._stream: asyncio.Transport | None = None
        self._socket: socket.socket | None = None

    def __del__(self, *_: Any) -> None:
        """Closing a client is optional, so this does not log an error as the base class does. `Connections` cleans up."""

    async def exchange(self, server: str, request: Request, connect_seconds: float) -> tuple[int, bytes]:
        self.sent = False
        headers, body = request.headers, request.body
        data: bytes | AsyncIterator[bytes] | None = body
        if body is not None and len(body) > _MAX_PLAIN_BODY_BYTES:  # aiohttp warns about a large body that is not a stream.
            headers, data = {**headers, "Content-Length": str(len(body))}, _stream_of(body)
        # A session is cheap, and one that outlived the request would log an error unless the application closed the client.
        session = aiohttp.ClientSession(
            connector=self,
            connector_owner=False,
            cookie_jar=aiohttp.DummyCookieJar(),
            timeout=aiohttp.ClientTimeout(total=None, sock_connect=connect_seconds),
            skip_auto_headers=("Accept-Encoding", "Content-Type"),
        )
        url = server + request.path
        async with session, session.request(request.method, url, headers=headers, data=data, allow_redirects=False) as response:
            return response.status, await response.read()

    async def connect(self, *arguments: Any, **options: Any) -> aiohttp.connector.Connection:
        if self.sent:
            # Newer versions of aiohttp repeat a PUT or DELETE whose connection broke, which would hide its unknown outcome.
            raise aiohttp.ServerDisconnectedError
        connection = await super().connect(*arguments, **options)
        self.sent, self._stream = True, connection.transport
        self._socket = self._stream.get_extra_info("socket") if self._stream else None
        return connection

    @property
    def is_reusable(self) -> bool:
        """Whether the idle connection is open. The event loop may not have run since the node closed it."""
        if self._stream is None or self._stream.is_closing():
            return False
        return not is_readable(self._stream.get_extra_info("socket").fileno())

    def reset_on_close(self) -> None:
        if self._socket is not None:
            with contextlib.suppress(OSError):  # The connection has already ended.
                self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def abort(self) -> None:
        if self._stream is not None and not self._stream.is_closing():
            self._stream.abort()


class Connections:
    """A pool that stays usable when an application makes thousands of concurrent calls.

    It uses no redirects, cookies or proxies.
    """

    def __init__(self, server: str, tls: ssl.SSLContext) -> None:
        self._server = re.sub("//[^/]*@", "//", server, count=1)  # aiohttp would send a user name instead of the token.
        self._tls = tls
        self._connect_timeout = new_connect_timeout()
        self._slots = asyncio.Semaphore(_SLOTS)
        self._used_slots = 0
        self._idle: list[_Connection] = []
        self._max_idle = _SLOTS
        self._responded_at = -math.inf
        self._finalizer: Any = None  # The stubs of weakref.finalize differ between versions of mypy.

    async def send(
        self, request: Request, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> tuple[int, bytes]:
        path, _, query = request.path.partition("?")
        is_enqueue = request.method == "POST" and path.endswith("/jobs")
        # A worker's requests must not wait behind enqueues, and long polls must not make enqueues wait.
        if path.startswith("/v1/leases") or (wait_seconds and not is_enqueue):
            return await self._exchange(request, timeout_seconds + wait_seconds, watch)
        while not await self._acquire_slot(timeout_seconds, watch):
            if time.monotonic() - self._responded_at >= timeout_seconds or (watch and watch.should_leave()):
                raise NoResponseError(f"{self._server} did not respond to earlier requests.", sent=False)
        self._used_slots += 1
        try:
            if not is_enqueue or query == "waitMs=0" or self._used_slots <= _SLOTS // 2:
                return await self._exchange(request, timeout_seconds + wait_seconds, watch)
            # Slots are scarce, and only the node knows whether the queue is full. If it is, the enqueue waits without a slot.
            status, body = await self._exchange(replace(request, path=f"{path}?waitMs=0"), timeout_seconds, watch)
            if status != 429 or b'"queue_full"' not in body:
                return status, body
        finally:
            self._used_slots -= 1
            self._slots.release()
        return await self._exchange(request, timeout_seconds + wait_seconds, watch)

    async def aclose(self) -> None:
        """Closes the idle connections now, and each of the others after its response."""
        self._max_idle = 0
        _abort_all(self._idle)
        await asyncio.sleep(0)  # The event loop closes the sockets in its next iteration.

    async def _acquire_slot(self, timeout_seconds: float, watch: NodeWatch | None) -> bool:
        if not self._slots.locked():
            return await self._slots.acquire()
        with contextlib.suppress(TimeoutError):
            async with watched_timeout(timeout_seconds, watch):
                return await self._slots.acquire()
        return False

    async def _exchange(self, request: Request, timeout_seconds: float, watch: NodeWatch | None) -> tuple[int, bytes]:
        connection, keep = self._take(), False
        connect_seconds = self._connect_timeout.current_seconds
        try:
            async with watched_timeout(timeout_seconds, watch):
                response = await connection.exchange(self._server, request, connect_seconds)
            self._responded_at = time.monotonic()
            keep = len(self._idle) < self._max_idle
            return response
        except Exception as cause:  # aiohttp also lets the exceptions of ssl and of its parser through.
            if isinstance(cause, TimeoutError):
                _abort_all(self._idle)  # Behind a load balancer, they may lead to the same frozen node.
                if not connection.sent:
                    self._connect_timeout.record(connect_seconds)
                elif request.path == "/v1/leases":
                    # After a normal close, the kernel would still deliver the request, whose jobs no worker receives.
                    connection.reset_on_close()
            raise NoResponseError.caused_by(cause, self._server, sent=connection.sent) from cause
        finally:
            if keep:
                self._idle.append(connection)
            else:
                connection.abort()

    def _take(self) -> _Connection:
        while self._idle:
            if (connection := self._idle.pop()).is_reusable:
                return connection
            connection.abort()
        if self._finalizer is None:
            finalizer: Any = weakref.finalize(self, _abort_later, asyncio.get_running_loop(), self._idle)
            finalizer.atexit = False
            self._finalizer = finalizer
        return _Connection(self._tls)


@contextlib.asynccontextmanager
async def watched_timeout(seconds: float, watch: NodeWatch | None) -> AsyncIterator[None]:
    """Like `asyncio.timeout`, but also expires when the request should move to another node."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle | None

    def check(watch: NodeWatch) -> None:
        nonlocal timer
        if not watch.should_leave():
            timer = loop.call_later(watch.seconds_until_check, check, watch)
        elif not timeout.expired():
            timeout.reschedule(loop.time())

    timer = loop.call_later(watch.seconds_until_check, check, watch) if watch else None
    try:
        async with asyncio.timeout(seconds) as timeout:
            yield
    finally:
        if timer:
            timer.cancel()


async def _stream_of(body: bytes) -> AsyncIterator[bytes]:
    yield body


def _abort_all(connections: list[_Connection]) -> None:
    while connections:
        connections.pop().abort()


def _abort_later(loop: asyncio.AbstractEventLoop, connections: list[_Connection]) -> None:
    """Closes the connections of a pool that was garbage-collected, which the event loop would otherwise keep open."""
    with contextlib.suppress(RuntimeError):  # A closed loop no longer keeps them.
        loop.call_soon_threadsafe(_abort_all, connections)
