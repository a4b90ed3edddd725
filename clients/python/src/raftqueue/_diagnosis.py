"""Distinguishes an undeliverable request from an outage. See "Requests that keep failing" in docs/internals/architecture.md."""

from collections.abc import Awaitable, Callable

from ._errors import RaftQueueError

UNDELIVERABLE = "undeliverable"
"""The code of a request that keeps failing while its probe succeeds."""

_PROBES_PER_FAILURE = 3
_UNRELATED_STATUSES = (401, 408, 413, 429, 501, 503, 504)


def is_suspicious(error: RaftQueueError, *, was_sent: bool) -> bool:
    """Returns whether the request's content may have caused the failure, through a bug, a proxy or a firewall."""
    if error.status == 0:
        return was_sent and not isinstance(error.__cause__, TimeoutError)
    if error.status in _UNRELATED_STATUSES:
        return False
    return error.status >= 500 or error.code == "invalid_response" or (error.status == 403 and error.code != "forbidden")


def is_undeliverable(error: Exception) -> bool:
    return isinstance(error, RaftQueueError) and (error.code == UNDELIVERABLE or error.status == 413)


class Diagnosis:
    """The evidence about one request. `probe` is a body for the same endpoint that has no effect and none of the jobs' data.

    If a wrong verdict `is_costly`, because it would cost an attempt, more evidence is needed.
    """

    def __init__(self, probe: bytes, *, is_costly: bool) -> None:
        self.probe = probe
        self._max_failures = 6 if is_costly else 2
        self._unavailable: set[str] = set()
        self._witness: str | None = None
        self._failures = 0

    @property
    def is_undeliverable(self) -> bool:
        return self._failures >= self._max_failures

    async def record(self, server: str, suspicious: bool, probe: Callable[[], Awaitable[bool]]) -> float | None:
        """Records a failed attempt. Returns the seconds until the next one, or None if the usual rules for retries apply."""
        if suspicious and self._witness is None and server not in self._unavailable:
            self._witness = server
        if server != self._witness:
            return None if self._witness is None else 0
        for _ in range(_PROBES_PER_FAILURE if self._failures else 0):
            suspicious = suspicious and await probe()
        if suspicious:
            self._failures += 1
            return 0.1 * (self._failures - 1)
        self._unavailable.add(server)
        self._witness, self._failures = None, 0
        return None
