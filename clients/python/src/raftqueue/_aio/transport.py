"""Sends requests on an event loop."""

import asyncio

from .._connections import Request, Sender
from .._failover import NodeWatch
from .._models import Json
from .._threads import in_background
from .._transport import Failure, Transport
from .connections import Connections


class AsyncTransport(Transport):
    """The connections of one event loop."""

    def _connect(self, server: str) -> Sender:
        return Connections(server, self._cluster.tls)

    async def pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


class BackgroundTransport(AsyncTransport):
    """Keeps its connections on the background loop.

    An event loop resolves host names in its default executor. If handlers occupy all of its threads with `asyncio.to_thread`,
    a worker that used the same loop could not connect, and would lose its leases.
    """

    async def aclose(self) -> None:
        await in_background(super().aclose())

    async def _attempt(
        self, request: Request, server: str, timeout_seconds: float, wait_seconds: float, watch: NodeWatch | None
    ) -> Json | Failure:
        return await in_background(super()._attempt(request, server, timeout_seconds, wait_seconds, watch))
