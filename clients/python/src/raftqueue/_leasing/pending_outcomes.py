"""The outcomes that are sent with the next lease request."""

import asyncio
from collections.abc import Callable
from itertools import takewhile
from typing import NamedTuple

from .._models import Json
from .outcome_action import OutcomeAction, outcome_action

_VERBS = ("ack", "nack", "reschedule")
_MAX_ITEMS = 1000
MAX_BYTES = 1_000_000  # A default nginx accepts 1 MiB.
_MAX_WAIT_SECONDS = 0.01


class Outcome(NamedTuple):
    verb: str
    token: str
    item: bytes
    result: asyncio.Future[Json | None]


class PendingOutcomes:
    """Holds outcomes for a moment. It is open only while a lease request is expected soon."""

    def __init__(self, on_offer: Callable[[], None]) -> None:
        self._on_offer = on_offer
        self._is_open = False
        self._outcomes: list[Outcome] = []
        self._bytes = 0
        self._timer: asyncio.TimerHandle | None = None

    def __len__(self) -> int:
        return len(self._outcomes)

    def open(self) -> None:
        self._is_open = True

    def close(self) -> None:
        self._is_open = False
        self._flush()

    async def carry(self, verb: str, token: str, item: bytes) -> Json | None:
        """Returns the outcome's definite result, or None if the caller has to send it in a request of its own."""
        result = self._add(verb, token, item)
        return await result if result else None

    async def carry_all(self, outcomes: list[tuple[str, str, bytes]]) -> list[Json | None]:
        """Like `carry`, for outcomes that must stay in order. Only the first ones are carried if not all fit."""
        futures = list(takewhile(bool, (self._add(*outcome) for outcome in outcomes)))
        return [await future for future in futures if future] + [None] * (len(outcomes) - len(futures))

    def _add(self, verb: str, token: str, item: bytes) -> asyncio.Future[Json | None] | None:
        if not self._is_open or verb not in _VERBS or len(self._outcomes) >= _MAX_ITEMS or self._bytes + len(item) > MAX_BYTES:
            return None
        loop = asyncio.get_running_loop()
        outcome = Outcome(verb, token, item, loop.create_future())
        self._outcomes.append(outcome)
        self._bytes += len(item)
        self._timer = self._timer or loop.call_later(_MAX_WAIT_SECONDS, self._flush)
        self._on_offer()
        return outcome.result

    def take(self) -> list[Outcome]:
        """Removes the outcomes. The caller must pass them to `settle`."""
        if self._timer:
            self._timer.cancel()
        outcomes, self._outcomes, self._bytes, self._timer = self._outcomes, [], 0, None
        return outcomes

    def _flush(self) -> None:
        settle(self.take(), [])


def encode_finish(outcomes: list[Outcome]) -> bytes:
    """Returns the value of a lease request's `finish`."""
    lists = {verb: b",".join([outcome.item for outcome in outcomes if outcome.verb == verb]) for verb in _VERBS}
    return b"{%b}" % b",".join(b'"%bs":[%b]' % (verb.encode(), items) for verb, items in lists.items() if items)


def settle(outcomes: list[Outcome], results: list[Json]) -> None:
    """Gives each outcome its result if that is definite. The cause of `forbidden` may be another outcome of the request."""
    definite = {
        result["token"]: result
        for result in results
        if outcome_action(result) is not OutcomeAction.REPEAT and result.get("code") != "forbidden"
    }
    for outcome in outcomes:
        if not outcome.result.done():
            outcome.result.set_result(definite.get(outcome.token))
