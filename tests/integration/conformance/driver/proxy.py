"""An HTTP proxy in front of one node, which records requests and loses those that a scenario selects."""

import contextlib
import http.client
import http.server
import json
import selectors
import socket
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

# What a rule can return. It can also return None to let the exchange proceed, and `before` can return a (status, body) response.
DROP = "close the connection"
HOLD = "stay silent until the client closes the connection"
STALL = "send the start of a response, and then stay silent"


@dataclass
class Delay:
    """What the rule `after` returns to withhold the response until a condition holds."""

    is_over: Callable[[], bool]


@dataclass
class Exchange:
    path: str
    request: dict
    key: str | None
    status: int = 0
    response: dict | None = None
    requested_at: float = field(default_factory=time.time)
    answered_at: float = 0
    outlasted_delay: bool = False

    @property
    def is_lease(self):
        return self.path == "/v1/leases"

    @property
    def acks(self):
        """The acks of the request, which a worker may send separately or with its next lease request."""
        return self.request.get("finish", self.request).get("acks") or []

    @property
    def granted(self):
        """The ids of the jobs that the response leases to the worker."""
        return [job["id"] for job in self.response.get("jobs", [])] if self.is_lease else []

    @property
    def prefetched(self):
        """The ids of the granted jobs for which the worker has no free slot."""
        return self.granted[self.request.get("maxJobs", 1) :]


class Once:
    """A rule that applies an action to the first matching exchange, and remembers that exchange."""

    def __init__(self, matches, action):
        self._matches = matches
        self._action = action
        self.exchange = None

    def __call__(self, exchange):
        if self.exchange or not self._matches(exchange):
            return None
        self.exchange = exchange
        return self._action(exchange) if callable(self._action) else self._action


class Proxy:
    """Refuses connections until it is opened. The rules run one at a time.

    The rule `before` sees a request before the node does, and the rule `after` sees the node's response before the client does.
    `requests` has every exchange from its arrival, and `exchanges` has those that the node has answered.
    Readiness probes bypass all of these: they are recorded in `probes`, and `readiness` is the action for them.
    """

    def __init__(self, port, node_port):
        self.url = f"http://127.0.0.1:{port}"
        self.port = port
        self.node_port = node_port
        self.before = self.after = lambda exchange: None
        self.readiness = None
        self.probes = []
        self.requests = []
        self.exchanges = []
        self.lock = threading.Lock()
        self._listener = None
        self._connections = set()

    def open(self):
        self._listener = socket.create_server(("127.0.0.1", self.port), backlog=128)
        threading.Thread(target=self._accept, args=[self._listener], daemon=True).start()
        return self

    def close(self):
        """Closes all connections and refuses new ones."""
        listener, self._listener = self._listener, None
        if listener:
            listener.shutdown(socket.SHUT_RDWR)
        for connection in list(self._connections):
            with contextlib.suppress(OSError):  # The connection may have just ended.
                connection.shutdown(socket.SHUT_RDWR)

    def started_flags(self):
        """Returns the values that the field `started` had in the releases so far."""
        with self.lock:
            return {item.get("started", False) for exchange in self.exchanges for item in exchange.request.get("releases", [])}

    def prefetch_limits(self):
        """Returns the field `prefetch` of each lease request so far."""
        return [exchange.request.get("prefetch", 0) for exchange in self.requests if exchange.is_lease]

    def prefetched(self):
        """Returns the ids of the jobs that have been prefetched so far."""
        return [job_id for exchange in self.exchanges for job_id in exchange.prefetched]

    def long_poll(self):
        """Returns the worker's latest lease request if it is waiting for jobs, or else None."""
        latest = next((exchange for exchange in reversed(self.requests) if exchange.is_lease), None)
        return latest if latest and latest.request.get("waitMs") and latest.response is None else None

    def _accept(self, listener):
        with listener:
            while True:
                try:
                    connection, address = listener.accept()
                except OSError:
                    if self._listener is listener:
                        raise
                    return
                self._connections.add(connection)
                threading.Thread(target=self._serve, args=[connection, address], daemon=True).start()

    def _serve(self, connection, address):
        with connection:
            try:
                _Handler(connection, address, self)
            except ConnectionError:
                pass  # Clients abandon long polls, and scenarios kill clients and nodes.
            finally:
                self._connections.discard(connection)


def _without_details(value):
    """Replaces the text of every error, which may change between releases, so no client may depend on it."""
    if isinstance(value, list):
        return [_without_details(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {
        name: "Replaced by the proxy." if name in ("detail", "title") else item if name == "jobs" else _without_details(item)
        for name, item in value.items()
    }


def _readable(sockets, timeout_seconds=None):
    """Unlike `select`, `poll` accepts the descriptors above 1,023 that a whole run reaches."""
    with selectors.PollSelector() as selector:
        for each in sockets:
            selector.register(each, selectors.EVENT_READ)
        return [key.fileobj for key, _ in selector.select(timeout_seconds)]


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        proxy = self.server
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionAbortedError
        exchange = Exchange(self.path.partition("?")[0], json.loads(body or "{}"), self.headers["Idempotency-Key"])
        if exchange.path == "/healthz/ready":
            proxy.probes.append(exchange)
            if (action := proxy.readiness) is None:
                self._forward(exchange, body)
            self._perform(action, exchange)
            return
        with proxy.lock:
            proxy.requests.append(exchange)
            action = proxy.before(exchange)
        if action is None:
            self._forward(exchange, body)
            with proxy.lock:
                proxy.exchanges.append(exchange)
                action = proxy.after(exchange)
        self._perform(action, exchange)

    do_GET = do_POST

    def _perform(self, action, exchange):
        if isinstance(action, Delay):
            while not action.is_over():
                if _readable([self.connection], timeout_seconds=0.1):
                    raise ConnectionAbortedError
            action, exchange.outlasted_delay = None, True
        if action == STALL:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{")
        if action in (HOLD, STALL):
            self.rfile.read()
        if action in (DROP, HOLD, STALL):
            self.close_connection = True
        else:
            self._respond(*action or (exchange.status, exchange.response))

    def _forward(self, exchange, body):
        node = http.client.HTTPConnection("127.0.0.1", self.server.node_port)
        try:
            node.request(self.command, self.path, body, dict(self.headers) | {"Accept-Encoding": "identity"})
            # A client that closes its connection must end its long poll on the node too.
            if node.sock not in _readable([node.sock, self.connection]):
                raise ConnectionAbortedError
            response = node.getresponse()
            exchange.answered_at = time.time()
            exchange.status, exchange.response = response.status, json.loads(response.read())
        finally:
            node.close()

    def _respond(self, status, body):
        content = json.dumps(_without_details(body)).encode()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json" if status < 400 else "application/problem+json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)
