"""Sends requests on the calling thread, without an event loop.

The coroutines of this module block instead of suspending. They exist so that the client's code can be shared.
"""

import contextlib
import http.client
import io
import os
import socket
import ssl
import threading
import time
import weakref
from collections.abc import Callable, Coroutine, Iterator, Sequence
from typing import Any, TypeVar
from urllib.parse import urlsplit

from ._connections import KEEP_ALIVE_SECONDS, NoResponseError, Request, is_readable, is_writable, new_connect_timeout
from ._failover import CHECK_INTERVAL_SECONDS, GrowingTimeout, NodeWatch
from ._process.interruptions import Interruption, escalate_interruption

_T = TypeVar("_T")

_MAX_IDLE_CONNECTIONS = 32


class _WatchedSocket:
    """The part of a socket that `http.client` uses. Operations time out at `deadline`, or when `watch` leaves the node."""

    def __init__(self, connected: socket.socket, deadline: float, watch: NodeWatch | None) -> None:
        connected.settimeout(CHECK_INTERVAL_SECONDS)
        self.deadline = deadline
        self.watch = watch
        self.socket = connected
        self.fileno, self.close = connected.fileno, connected.close

    def sendall(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self.transfer(self.socket.send, rest) :]

    def makefile(self, mode: str) -> io.BufferedReader:
        return io.BufferedReader(_Reader(self))

    def transfer(self, operation: Callable[..., _T], *arguments: object) -> _T:
        while True:
            try:
                return operation(*arguments)
            except Exception as error:
                escalate_interruption(error)
                if not isinstance(error, TimeoutError):
                    raise
                if time.monotonic() >= self.deadline or (self.watch and self.watch.should_leave()):
                    raise


class _Reader(io.RawIOBase):
    """Replaces a socket's own file object, which cannot be read again after a timeout."""

    def __init__(self, source: _WatchedSocket) -> None:
        self._source = source
        # `http.client` may close the socket before it reads the body, and relies on a file object to keep it open.
        self._file = source.socket.makefile("rb", buffering=0)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        return self._source.transfer(self._source.socket.recv_into, buffer)

    def close(self) -> None:
        self._file.close()
        super().close()


class BlockingConnection:
    """One connection to a node, for one thread at a time."""

    def __init__(self, server: str, tls: ssl.SSLContext, connect_timeout: GrowingTimeout) -> None:
        url = urlsplit(server)
        address = url.netloc.rpartition("@")[2]
        self._server = f"{url.scheme}://{address}{url.path}"
        self._prefix = url.path
        self._tls = tls if url.scheme == "https" else None
        self._http = (
            http.client.HTTPSConnection(address, context=tls) if url.scheme == "https" else http.client.HTTPConnection(address)
        )
        self._connect_timeout = connect_timeout
        self._process_id = 0
        self._responded_at = 0.0
        finalizer: Any = weakref.finalize(self, self._http.close)  # Some versions of mypy reject an assignment to atexit.
        finalizer.atexit = False

    @contextlib.contextmanager
    def exchange(
        self, request: Request, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> Iterator[http.client.HTTPResponse]:
        """Yields the response with its body unread. A failure to read it within the block also raises `NoResponseError`."""
        sent = False
        try:
            if not self._is_reusable:
                self._reconnect(min(self._connect_timeout.current_seconds, timeout_seconds), watch)
            sent = True
            self.set_timeout(timeout_seconds + wait_seconds, watch)
            # A node may reject a large request and close the connection before it has read the body.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                self._http.request(request.method, self._prefix + request.path, request.body, request.headers)
            yield self._http.getresponse()
            self._responded_at = time.monotonic()
        except BaseException as cause:
            self._http.close()  # After KeyboardInterrupt too, the next request must not receive this one's response.
            if isinstance(cause, OSError | http.client.HTTPException | ValueError):
                escalate_interruption(cause)
                raise NoResponseError.caused_by(cause, self._server, sent=sent) from cause
            raise

    def set_timeout(self, seconds: float, watch: NodeWatch | None) -> None:
        self._socket.deadline, self._socket.watch = time.monotonic() + seconds, watch

    def close(self) -> None:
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

    def _reconnect(self, timeout_seconds: float, watch: NodeWatch | None) -> None:
        self._http.close()
        try:
            self._http.sock = self._socket = _connect(self._http.host, self._http.port, timeout_seconds, watch)
            if self._tls:
                secured = self._tls.wrap_socket(
                    self._socket.socket, server_hostname=self._http.host, do_handshake_on_connect=False
                )
                self._http.sock = self._socket = _WatchedSocket(secured, time.monotonic() + timeout_seconds, watch)
                self._socket.transfer(secured.do_handshake)
        except TimeoutError:
            self._connect_timeout.record(timeout_seconds)
            raise
        self._process_id = os.getpid()


class BlockingConnections:
    """The connections to one node, for any number of threads. A request takes an idle connection or opens another.

    The pool relies on atomic list operations, because a fork, a signal handler or gevent's patches could make a lock deadlock.
    """

    def __init__(self, server: str, tls: ssl.SSLContext) -> None:
        self._server = server
        self._tls = tls
        self._connect_timeout = new_connect_timeout()
        self._idle: list[BlockingConnection] = []
        self._max_idle = _MAX_IDLE_CONNECTIONS

    def _take(self) -> BlockingConnection:
        try:
            return self._idle.pop()
        except IndexError:
            return BlockingConnection(self._server, self._tls, self._connect_timeout)

    async def send(
        self, request: Request, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> tuple[int, bytes]:
        connection = self._take()
        try:
            with connection.exchange(request, timeout_seconds, wait_seconds, watch) as response, response:
                content = response.read()
        except NoResponseError as failure:
            if isinstance(failure.__cause__, TimeoutError):
                self._close_idle(keep=0)  # Behind a load balancer, they may lead to the same frozen node.
            raise
        self._idle.append(connection)
        self._close_idle(keep=self._max_idle)
        return response.status, content

    async def aclose(self) -> None:
        """Closes the idle connections now, and each of the others after its response."""
        self._max_idle = 0
        self._close_idle(keep=0)

    def _close_idle(self, keep: int) -> None:
        with contextlib.suppress(IndexError):  # Another thread took the last one.
            while len(self._idle) > keep:
                self._idle.pop(0).close()


def _connect(host: str, port: int, timeout_seconds: float, watch: NodeWatch | None) -> _WatchedSocket:
    """Like `socket.create_connection`, but also times out when `watch` leaves the node."""
    failure = OSError(f"{host} has no address")
    for family, kind, protocol, _, address in _look_up(host, port, watch):
        try:
            with contextlib.ExitStack() as on_failure:
                connecting = on_failure.enter_context(socket.socket(family, kind, protocol))
                connecting.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connecting.setblocking(False)
                with contextlib.suppress(BlockingIOError):
                    connecting.connect(address)
                watched = _WatchedSocket(connecting, time.monotonic() + timeout_seconds, watch)
                watched.transfer(_finish_connecting, connecting)
                on_failure.pop_all()
                return watched
        except OSError as error:
            escalate_interruption(error)
            failure = error
    raise failure


def _look_up(host: str, port: int, watch: NodeWatch | None) -> Sequence[Any]:
    """Times out when `watch` leaves the node. A lookup cannot be interrupted, so it then finishes on its own thread."""
    results: list[Sequence[Any] | Exception] = []

    def run() -> None:
        try:
            results.append(socket.getaddrinfo(host, port, 0, socket.SOCK_STREAM))
        except Exception as error:  # The caller raises it.
            results.append(error)

    if watch is None or not _try_start(thread := threading.Thread(target=run, name="raftqueue-lookup", daemon=True)):
        return socket.getaddrinfo(host, port, 0, socket.SOCK_STREAM)
    while not results:
        if watch.should_leave():
            raise TimeoutError
        thread.join(CHECK_INTERVAL_SECONDS)
    if isinstance(results[0], Exception):
        raise results[0]
    return results[0]


def _try_start(thread: threading.Thread) -> bool:
    try:
        thread.start()
    except RuntimeError as error:  # An exiting interpreter starts no threads.
        escalate_interruption(error)
        return False
    return True


def _finish_connecting(connecting: socket.socket) -> None:
    if not is_writable(connecting.fileno(), CHECK_INTERVAL_SECONDS):
        raise TimeoutError
    if code := connecting.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
        raise OSError(code, os.strerror(code))


def run_blocking(call: Coroutine[Any, Any, _T]) -> _T:
    """Runs a coroutine that never suspends."""
    try:
        call.send(None)
    except StopIteration as returned:
        result: _T = returned.value
        return result
    except Interruption as interruption:
        error = interruption.error
    else:
        raise AssertionError("The call needs an event loop.")
    raise error
