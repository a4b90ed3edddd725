"""What the blocking connections and those of an event loop have in common."""

import selectors
from dataclasses import dataclass
from typing import Protocol

from ._failover import GrowingTimeout, NodeWatch

KEEP_ALIVE_SECONDS = 5.0
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


@dataclass
class Request:
    method: str
    path: str
    headers: dict[str, str]
    body: bytes | None


class NoResponseError(Exception):
    """A request got no complete response. Unless `sent` is true, the node cannot have received it."""

    def __init__(self, message: str, *, sent: bool) -> None:
        super().__init__(message)
        self.sent = sent

    @classmethod
    def caused_by(cls, cause: Exception, server: str, *, sent: bool) -> "NoResponseError":
        if isinstance(cause, TimeoutError):
            return cls(f"{server} did not respond in time.", sent=sent)
        # The repr of some of aiohttp's exceptions includes the request's headers, and therefore the token.
        return cls(f"No response from {server}: {type(cause).__name__}: {cause}.", sent=sent)


class Sender(Protocol):
    async def send(
        self, request: Request, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> tuple[int, bytes]:
        """Returns the status and the body of the response. The node may hold the request for a further `wait_seconds`."""

    async def aclose(self) -> None: ...


def new_connect_timeout() -> GrowingTimeout:
    """Returns the timeout for connecting to one address. It starts after the name lookup."""
    return GrowingTimeout(2, 8)


def is_writable(descriptor: int, timeout_seconds: float) -> bool:
    with _Selector() as selector:
        selector.register(descriptor, selectors.EVENT_WRITE)
        return bool(selector.select(timeout_seconds))


def is_readable(descriptor: int) -> bool:
    with _Selector() as selector:
        selector.register(descriptor, selectors.EVENT_READ)
        return bool(selector.select(0))
