"""Sends a request on the calling thread, which takes half the CPU time of sending it on the background loop.

The coroutines of this module block instead of suspending. They exist so that the client's code can be shared.
"""

import contextlib
import http.client
import os
import ssl
import time
import weakref
from collections.abc import Coroutine
from typing import Any, TypeVar
from urllib.parse import urlsplit

from ._connections import KEEP_ALIVE_SECONDS, NoResponseError, Request, connect_timeout, is_readable
from ._transport import Transport

_T = TypeVar("_T")


class BlockingConnection:
    """One connection to a node, for one thread at a time."""

    def __init__(self, server: str, tls: ssl.SSLContext) -> None:
        url = urlsplit(server)
        address = url.netloc.rpartition("@")[2]
        self._server = f"{url.scheme}://{address}{url.path}"
        self._prefix = url.path
        self._http = (
            http.client.HTTPSConnection(address, context=tls) if url.scheme == "https" else http.client.HTTPConnection(address)
        )
        self._process_id = 0
        self._responded_at = 0.0
        weakref.finalize(self, self._http.close).atexit = False

    async def send(self, request: Request, timeout_seconds: float, wait_seconds: float) -> tuple[int, bytes]:
        sent = False
        try:
            if not self._is_reusable:
                self._http.close()
                self._http.timeout = connect_timeout(timeout_seconds)
                self._http.connect()
                self._process_id = os.getpid()
            sent = True
            return self._exchange(request, timeout_seconds + wait_seconds)
        except BaseException as cause:
            self._http.close()  # After KeyboardInterrupt too, the next request must not receive this one's response.
            if isinstance(cause, OSError | http.client.HTTPException | ValueError):
                raise NoResponseError.caused_by(cause, self._server, sent=sent) from cause
            raise

    async def aclose(self) -> None:
        self._http.close()

    @property
    def _is_reusable(self) -> bool:
        # A forked child shares the socket with its parent. An idle socket is readable if the node has closed it.
        return (
            self._http.sock is not None
            and self._process_id == os.getpid()
            and time.monotonic() - self._responded_at < KEEP_ALIVE_SECONDS
            and not is_readable(self._http.sock.fileno())
        )

    def _exchange(self, request: Request, timeout_seconds: float) -> tuple[int, bytes]:
        self._http.sock.settimeout(timeout_seconds)
        # A node may reject a large request and close the connection before it has read the body.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self._http.request(request.method, self._prefix + request.path, request.body, request.headers)
        with self._http.getresponse() as response:
            content = response.read()
        self._responded_at = time.monotonic()
        return response.status, content


class BlockingTransport(Transport):
    def _connect(self, server: str) -> BlockingConnection:
        return BlockingConnection(server, self._cluster.tls)

    async def _pause(self, seconds: float) -> None:
        time.sleep(seconds)


def run_blocking(call: Coroutine[Any, Any, _T]) -> _T:
    """Runs a coroutine that never suspends."""
    try:
        call.send(None)
    except StopIteration as returned:
        result: _T = returned.value
        return result
    raise AssertionError("The call needs an event loop.")
