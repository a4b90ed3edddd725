"""Sends requests to the nodes of a cluster, with failover."""

import abc
import json
import os
import random
import re
import ssl
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any, ClassVar
from urllib.parse import quote, urlsplit

from ._blocking import BlockingConnections, run_blocking
from ._connections import NoResponseError, Request, Sender
from ._diagnosis import UNDELIVERABLE, Diagnosis, is_suspicious
from ._errors import (
    AccessDeniedError,
    NotFoundError,
    OutcomeUnknownError,
    QueueFullError,
    QuotaExceededError,
    RaftQueueError,
    RequestFailedError,
    UniqueConflictError,
)
from ._failover import PROBE_TIMEOUT_SECONDS, GrowingTimeout, NodeWatch, ReadinessProbes
from ._models import Json

_HEADER_VALUE = re.compile(r"[!-~]([ -~]*[!-~])?")
_ERROR_TYPES = {
    "unauthorized": AccessDeniedError,
    "forbidden": AccessDeniedError,
    "job_not_found": NotFoundError,
    "schedule_not_found": NotFoundError,
    "queue_not_found": NotFoundError,
    "not_found": NotFoundError,
    "queue_full": QueueFullError,
    "quota_exceeded": QuotaExceededError,
    "unique_conflict": UniqueConflictError,
}


class Cluster:
    """The addresses and credentials of a cluster, from the arguments or else from the environment."""

    replacement: ClassVar["Cluster | None"] = None
    """The node of a test, which receives the requests for every cluster."""

    def __init__(self, servers: str | Sequence[str] | None, token: str | None, ca_file: str | os.PathLike[str] | None) -> None:
        if servers is None:
            servers = os.environ.get("RAFTQUEUE_SERVER") or "http://127.0.0.1:8001"
        if isinstance(servers, str):
            servers = servers.split(",")
        self.servers = [server.strip().rstrip("/") for server in servers if server.strip()]
        if not self.servers or not all(_is_url(server) for server in self.servers):
            raise ValueError(f"The servers must be one or more http:// or https:// URLs, but are {self.servers}.")
        if token is None:
            token = _token_from_environment()
        if token is not None and not _HEADER_VALUE.fullmatch(token := token.strip()):
            raise ValueError("The token is empty, or has characters other than printable ASCII.")
        self.headers = {} if token is None else {"Authorization": f"Bearer {token}"}
        self._uses_tls = bool(ca_file) or any(server.startswith("https:") for server in self.servers)
        ca_file = ca_file or os.environ.get("RAFTQUEUE_CA")
        self._ca_file = Path(ca_file).absolute() if ca_file else None
        self._tls = self._create_tls()

    @property
    def tls(self) -> ssl.SSLContext:
        if not isinstance(self._tls, ssl.SSLContext):  # After gevent has replaced the class, older contexts are unusable.
            self._tls = self._create_tls()
        return self._tls

    def _create_tls(self) -> ssl.SSLContext:
        # Loading the system's certificate authorities is slow.
        return ssl.create_default_context(cafile=self._ca_file) if self._uses_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)


def _is_url(server: str) -> bool:
    url = urlsplit(server)
    return server.startswith(("http://", "https://")) and bool(url.hostname) and url.port != 0


def _token_from_environment() -> str | None:
    token, file = os.environ.get("RAFTQUEUE_TOKEN"), os.environ.get("RAFTQUEUE_TOKEN_FILE")
    if token and file:
        raise ValueError("Set either RAFTQUEUE_TOKEN or RAFTQUEUE_TOKEN_FILE, but not both.")
    return Path(file).read_text(encoding="utf-8-sig") if file else token or None


@dataclass
class Failure:
    """A failed attempt. It is ambiguous if the request may have taken effect."""

    error: RaftQueueError
    ambiguous: bool
    retry_after_seconds: float = 0


class Transport(abc.ABC):
    """The connections to a cluster. Every request must be safe to repeat: a read, idempotent, or sent with a key."""

    def __init__(self, cluster: Cluster, *, timeout_seconds: float | None, retry_seconds: float) -> None:
        self.last_response_at = time.monotonic()
        self._cluster = cluster
        self._timeout = GrowingTimeout(15, 60) if timeout_seconds is None else GrowingTimeout(timeout_seconds, timeout_seconds)
        self._probes = _probes_of(cluster)
        self._retry_seconds = retry_seconds
        self._preferred = random.randrange(len(cluster.servers))
        self._connections: dict[str, Sender] = {}

    async def aclose(self) -> None:
        for connections in list(self._connections.values()):
            await connections.aclose()

    async def request(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        *,
        key: str | None = None,
        condition: Mapping[str, str] | None = None,
        wait_seconds: float = 0,
        timeout: GrowingTimeout | None = None,
        trace_parent: str | None = None,
        is_new_poll: bool = False,
        diagnosis: Diagnosis | None = None,
    ) -> Json:
        """Tries the nodes in turn until one gives a final response, or all were tried and the retry period has elapsed.

        `wait_seconds` is how long the node may hold the request, and is added to the timeout of each attempt. The first
        attempt of a new poll never has a grown timeout, so that a repetition can recover a lost grant before the lease expires.
        """
        cluster = Cluster.replacement or self._cluster
        headers = {**cluster.headers, **(condition or {})}
        if body is not None:
            headers["Content-Type"] = "application/json"
        if key is not None:
            if len(key) > 128 or not _HEADER_VALUE.fullmatch(key):
                raise ValueError("An idempotency key has 1 to 128 printable ASCII characters, and no surrounding spaces.")
            headers["Idempotency-Key"] = key
        if trace_parent is not None:
            headers["traceparent"] = trace_parent
        return await self._send(
            Request(method, path, headers, body), cluster.servers, timeout or self._timeout, wait_seconds, is_new_poll, diagnosis
        )

    async def _send(
        self,
        request: Request,
        servers: list[str],
        timeout: GrowingTimeout,
        wait_seconds: float,
        is_new_poll: bool,
        diagnosis: Diagnosis | None,
    ) -> Json:
        first, attempt, moves, paced_until = self._preferred, 0, 0, 0
        deadline: float | None = None
        ambiguous: RaftQueueError | None = None
        while True:
            index = (first + attempt) % len(servers)
            # Within a round, only a slow but ready node raises the timeout, so that an outage is reported sooner.
            if attempt % len(servers) == 0 or self._probes.was_ready((index - 1) % len(servers)):
                timeout_seconds = timeout.initial_seconds if is_new_poll and deadline is None else timeout.current_seconds
            watch = NodeWatch(self._probes, index, moves) if len(servers) > 1 else None
            wait_ends_at = time.monotonic() + wait_seconds
            reply = await self._attempt(request, servers[index], timeout_seconds, wait_seconds, watch)
            duration_seconds = time.monotonic() - wait_ends_at
            if not isinstance(reply, Failure):
                timeout.record(duration_seconds)
                if attempt > 0:
                    self._preferred = index
                return reply
            if reply.ambiguous and request.method != "GET":
                ambiguous = reply.error
            is_final = 300 <= reply.error.status < 500 or reply.error.status == 501
            if self._preferred == index and (not is_final or reply.error.code == "invalid_response"):
                self._preferred = (index + 1) % len(servers)
            is_moving = watch is not None and watch.replacement is not None
            if diagnosis and not is_moving and await self._diagnose(diagnosis, request, servers[index], reply, is_final):
                attempt += 1
                continue
            if is_final:
                break
            # The period starts with the first failure, so that a long poll or a frozen node does not use it up.
            deadline = deadline or time.monotonic() + self._retry_seconds
            if watch and watch.replacement is not None:  # A new round starts with the node that is known to be ready.
                first, attempt, moves, paced_until = watch.replacement, 0, moves + 1, 0
                self._preferred = first
                continue
            if isinstance(reply.error.__cause__, TimeoutError):
                timeout.record(duration_seconds)
            attempt += 1
            rounds, position = divmod(attempt, len(servers))
            pause = backoff_seconds(0 if attempt < paced_until else rounds) if position == 0 else 0
            if reply.error.code == "no_leader":
                # Once all nodes were tried, this delay replaces the backoff for a round, so a new leader is found soon.
                if rounds > 0 and reply.retry_after_seconds:
                    pause, paced_until = reply.retry_after_seconds, attempt + len(servers)
            elif attempt > 1 or position == 0:  # The first node may be the only one that is overloaded.
                pause = max(pause, reply.retry_after_seconds)
            if rounds > 0 and time.monotonic() + pause >= deadline:
                break
            await self.pause(pause)
        raise reply.error if ambiguous is None else _unknown_outcome(ambiguous, reply.error)

    async def _diagnose(self, diagnosis: Diagnosis, request: Request, server: str, failure: Failure, is_final: bool) -> bool:
        """Returns whether the diagnosis needs another attempt, and raises an error if the request is undeliverable."""

        async def probe() -> bool:
            headers = {name: value for name, value in request.headers.items() if name != "Idempotency-Key"}
            harmless = Request(request.method, request.path, headers, diagnosis.probe)
            reply = await self._attempt(harmless, server, self._timeout.initial_seconds, 0, None)
            return not isinstance(reply, Failure) or reply.error.code == "invalid_request"

        suspicious = is_suspicious(failure.error, was_sent=failure.ambiguous)
        if (is_final and not suspicious) or (pause := await diagnosis.record(server, suspicious, probe)) is None:
            return False
        if diagnosis.is_undeliverable:
            raise OutcomeUnknownError(f"The request keeps failing while others succeed: {failure.error}", code=UNDELIVERABLE)
        await self.pause(pause)
        return True

    @abc.abstractmethod
    def _connect(self, server: str) -> Sender: ...

    @abc.abstractmethod
    async def pause(self, seconds: float) -> None: ...

    async def _attempt(
        self, request: Request, server: str, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> Json | Failure:
        if server not in self._connections:
            self._connections.setdefault(server, self._connect(server))  # Another thread may have been faster.
        try:
            status, content = await self._connections[server].send(request, timeout_seconds, wait_seconds, watch)
        except NoResponseError as failure:
            error = RequestFailedError(str(failure), code="unreachable")
            error.__cause__ = failure.__cause__
            return Failure(error, ambiguous=failure.sent)
        data = {} if status == 204 else _decode(content)
        if data is None or (status >= 300 and not isinstance(data.get("code"), str)):
            message = f"{server} responded with status {status}, but not as a RaftQueue node does."
            return Failure(RequestFailedError(message, code="invalid_response", status=status), ambiguous=True)
        self.last_response_at = time.monotonic()
        return data if status < 300 else _problem(status, data)


class BlockingTransport(Transport):
    """Sends requests on the calling thread. Its coroutines never suspend, and threads can share it."""

    def _connect(self, server: str) -> Sender:
        return BlockingConnections(server, self._cluster.tls)

    async def pause(self, seconds: float) -> None:
        time.sleep(seconds)


def _probes_of(cluster: Cluster) -> ReadinessProbes:
    request = Request("GET", "/healthz/ready", cluster.headers, None)
    connections = [BlockingConnections(server, cluster.tls) for server in cluster.servers]

    def probe(index: int) -> int:
        try:
            return run_blocking(connections[index].send(request, PROBE_TIMEOUT_SECONDS, 0, None))[0]
        except NoResponseError:
            return 0

    return ReadinessProbes(len(cluster.servers), probe)


def _decode(content: bytes) -> Json | None:
    # Python refuses to convert very long integers, and one such payload must not make a whole response unreadable.
    for parse_int in (None, lambda text: int(text) if len(text) <= 640 else Decimal(text)):
        try:
            data: Any = json.loads(content, parse_int=parse_int)
        except ValueError:
            continue
        return data if isinstance(data, dict) else None
    return None


def _problem(status: int, problem: Json) -> Failure:
    code, detail, errors = problem["code"], problem.get("detail", ""), problem.get("errors", [])
    details = (f"{error['pointer']}: {error['detail']}" for error in errors)
    error = _ERROR_TYPES.get(code, RequestFailedError)(
        " ".join([f"{code}: {detail}", *(text for text in details if text not in detail)]),
        code=code,
        status=status,
        job_id=problem.get("jobId"),
        pointers=[error["pointer"] for error in errors],
    )
    retry_after_seconds = problem.get("retryAfterMs", 0) / 1000 if code in ("overloaded", "no_leader") else 0
    return Failure(error, status >= 500 and status not in (501, 503), retry_after_seconds)


def _unknown_outcome(ambiguous: RaftQueueError, last: RaftQueueError) -> OutcomeUnknownError:
    later = "" if last is ambiguous else f" A later attempt failed too: {last}"
    message = f"The request may have been applied. {ambiguous}{later}"
    return OutcomeUnknownError(message, code=last.code, status=last.status, job_id=last.job_id, pointers=last.pointers)


def backoff_seconds(failures: int) -> float:
    return min(2.0, 0.05 * 2.0 ** min(failures, 10)) * random.uniform(0.5, 1)


def new_key() -> str:
    return uuid.uuid4().hex


def path_of(collection: str, name: str) -> str:
    if name in ("", ".", ".."):  # These would address a different resource.
        raise ValueError(f"{name!r} is not a valid name or id.")
    return f"/v1/{collection}/{quote(name, safe='')}"
