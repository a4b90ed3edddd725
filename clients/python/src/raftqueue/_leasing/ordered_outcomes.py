"""Keeps the outcomes of an ordered batch in the order of its jobs."""

import asyncio
import sys

from .._models import Json
from .lease_api import LeaseApi
from .pending_outcomes import MAX_BYTES


class OrderedOutcomes:
    """Makes the jobs of a sequence take turns in reporting their outcomes.

    A job sends its outcome only when those before it are final, or in the same request, in which the cluster defers it with any
    earlier one.
    """

    def __init__(self) -> None:
        self.is_undone = False
        """Whether a job before the current turn may run again, although its handler succeeded."""
        self.results: dict[int, Json] = {}
        """The final results that shared requests have returned."""
        self._turn = 0
        self._offers: dict[int, tuple[str, str, bytes]] = {}
        self._ended: dict[int, bool] = {}
        self._waiters: dict[int, asyncio.Future[None]] = {}
        self._is_postponed = False
        self._max_items = sys.maxsize

    def offer(self, index: int, verb: str, token: str, item: bytes) -> None:
        """Lets an earlier job send this job's outcome with its own."""
        self._offers[index] = verb, token, item

    async def wait(self, index: int, *, until_postponed: bool) -> bool:
        """Waits until a job has its turn or its result. Returns False if an outcome is postponed first, and that was asked."""
        while index > self._turn and index not in self.results:
            if until_postponed and self._is_postponed:
                return False
            waiter = self._waiters[index] = asyncio.get_running_loop().create_future()
            await waiter
        return True

    def on_postponed(self) -> None:
        self._is_postponed = True
        for index in list(self._waiters):
            self._wake(index)

    def end_turn(self, index: int, *, is_undone: bool) -> None:
        """Records that the later jobs need not wait for this one any longer. Only the first call counts."""
        self._ended.setdefault(index, is_undone)
        while self._turn in self._ended:
            self.is_undone |= self._ended[self._turn]
            self._turn += 1
        self._wake(self._turn)

    async def send_from(self, first: int, api: LeaseApi) -> None:
        """Sends a job's outcome in one request with those directly after it, if there are any."""
        await asyncio.sleep(0)  # The other jobs of the call make their offers in this iteration of the event loop.
        offers = self._collect(first)
        if len(offers) < 2:
            return
        results = await api.pending_outcomes.carry_all(offers)
        confirmed = next((i for i, result in enumerate(results) if not result or result["status"] != "ok"), len(offers))
        if confirmed < len(offers) and not results[confirmed]:
            results[confirmed:] = await api.send_together(offers[0][0], [item for _, _, item in offers[confirmed:]])
        for index, result in enumerate(results, first):
            if result and result["status"] in ("ok", "lease_lost"):
                self.results[index] = result
                self._wake(index)
            else:  # Any of the outcomes, or their size, may have caused the failure.
                self._max_items = len(offers) // 2

    def _collect(self, first: int) -> list[tuple[str, str, bytes]]:
        offers: list[tuple[str, str, bytes]] = []
        size = 0
        for index in range(first, first + min(len(self._offers), self._max_items)):
            offer = self._offers.get(index)
            if (
                not offer
                or offer[0] != self._offers[first][0]
                or index in self.results
                or (size := size + len(offer[2])) > MAX_BYTES
            ):
                break
            offers.append(offer)
        return offers

    def _wake(self, index: int) -> None:
        if (waiter := self._waiters.pop(index, None)) and not waiter.done():
            waiter.set_result(None)
