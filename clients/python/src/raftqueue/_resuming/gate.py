"""Delivers the outcomes of concurrent steps in the same order in every run."""

import asyncio
from collections.abc import Callable

from .scope import Call

REACTION_ITERATIONS = 24
"""The loop iterations without a call after which the handler has yielded. Each nested `gather` or `wait` takes two or three."""


class Gate:
    """Orders the steps of one run on one event loop, and must be used only on that loop.

    Attributes:
        is_reacting: Whether the handler may still be reacting to the latest outcome.
    """

    def __init__(self) -> None:
        self.is_reacting = False
        self._loop = asyncio.get_running_loop()
        self._queued: dict[Call, asyncio.Future[None] | None] = {}
        self._after_replays: list[asyncio.Future[None]] = []
        self._remaining_iterations = 0

    def reserve(self, call: Call) -> None:
        """Holds back the higher ranks while an outcome is being stored."""
        self._queued[call] = None

    async def turn(self, call: Call) -> None:
        if call.rank:
            turn = self._queued[call] = self._loop.create_future()
            self._restart()
            await turn

    async def after_replays(self) -> None:
        self._after_replays.append(future := self._loop.create_future())
        self._restart()
        await future

    def on_call(self) -> None:
        if self._remaining_iterations:
            self._restart()

    def on_overtaken(self) -> None:
        self.is_reacting = True
        self._restart()

    def leave(self, call: Call) -> None:
        self._queued.pop(call, None)
        if self._queued or self._after_replays:
            self._restart()

    def _restart(self) -> None:
        if not self._remaining_iterations:
            self._loop.call_soon(self._count_iteration)
        self._remaining_iterations = REACTION_ITERATIONS

    def _count_iteration(self) -> None:
        self._remaining_iterations -= 1
        if self._remaining_iterations:
            self._loop.call_soon(self._count_iteration)
            return
        self.is_reacting = False
        if self._after_replays and not any(call.is_replayed for call in self._queued):
            while self._after_replays:
                _wake(self._after_replays.pop(0))
            self._restart()
        elif self._queued:
            _wake(self._queued[min(self._queued, key=lambda call: call.rank)])


def after_reaction(loop: asyncio.AbstractEventLoop, callback: Callable[[], None], iterations: int = REACTION_ITERATIONS) -> None:
    if iterations:
        loop.call_soon(after_reaction, loop, callback, iterations - 1)
    else:
        callback()


def _wake(future: asyncio.Future[None] | None) -> None:
    if future and not future.done():
        future.set_result(None)
