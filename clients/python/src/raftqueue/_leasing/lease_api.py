"""The worker's side of the lease protocol."""

import math
import time

from .._batcher import Batcher
from .._diagnosis import Diagnosis
from .._errors import RaftQueueError
from .._failover import GrowingTimeout
from .._logs import logger
from .._models import Json
from .._options import ENCODING_ERRORS, encode, encode_list
from .._transport import Transport
from .pending_outcomes import PendingOutcomes

_WARNING_INTERVAL_SECONDS = 30.0
_STATE_LANE = "state"  # State writes can be large and slow, so plain extensions must not share their requests.

# Extensions and releases are small and urgent, so they leave a frozen node sooner than other requests. The timeout is still
# long enough for the response of a node that has no leader, which shows that the node is alive.
URGENT_TIMEOUT_SECONDS = 5.0

_OMITTED_ERROR = "The error was omitted, because a request with it could not be delivered."
_NOTICE = [
    {"level": "warning", "message": "Log lines or progress were omitted, because a request with them could not be delivered."}
]


def reduced(item: Json) -> Json | None:
    """Returns the item with less diagnostic text, which must not cost a lease or an outcome, or None if it has none."""
    plain = {name: value for name, value in item.items() if name not in ("progress", "progressSequence", "reason")}
    if "progress" in item or item.get("logs", _NOTICE) is not _NOTICE:
        return plain | {"logs": _NOTICE}
    if "reason" in item:
        return plain
    return plain | {"error": _OMITTED_ERROR} if item.get("error", _OMITTED_ERROR) != _OMITTED_ERROR else None


def encode_item(item: Json) -> bytes | Json:
    """Returns an item's JSON text, or the result for an item that has none."""
    try:
        return encode(item)
    except ENCODING_ERRORS as error:
        return {"status": "invalid", "code": "invalid_request", "detail": ascii(str(error))}


class LeaseApi:
    """Batches the calls that extend or end leases."""

    def __init__(self, transport: Transport, pending_outcomes: PendingOutcomes) -> None:
        self.transport = transport
        self.pending_outcomes = pending_outcomes
        self.urgent_timeout = GrowingTimeout(URGENT_TIMEOUT_SECONDS, 60)
        self._batcher = Batcher(self._send_batch, idempotent=True)
        self._warned_at = -math.inf

    async def aclose(self) -> None:
        await self._batcher.abort()
        await self.transport.aclose()

    async def send(self, verb: str, item: Json) -> Json:
        """Sends an ack, nack, reschedule, release or extend, and returns its result. Repeating any of them is safe."""
        if not isinstance(encoded := encode_item(item), bytes):
            return encoded
        lane = _STATE_LANE if verb == "extend" and "resumeSequence" in item else verb
        result = await self._batcher.submit(lane, encoded)
        if result.get("code") == "forbidden":  # The cause may be another item of the batch.
            [result] = await self._send_batch(lane, [encoded], 0)
        return result

    async def carry(self, verb: str, item: Json) -> Json | None:
        """Sends an outcome with a lease request. Returns its definite result, or None if it has to be sent separately."""
        encoded = encode_item(item)
        return await self.pending_outcomes.carry(verb, item["token"], encoded) if isinstance(encoded, bytes) else encoded

    async def send_together(self, verb: str, items: list[bytes]) -> list[Json]:
        """Sends items in one request that is never split. If it fails, all results are `unknown`, as none is its item's own."""
        try:
            return await self._send_batch(verb, items, 0)
        except RaftQueueError as error:
            return [{"status": "unknown", "detail": str(error)}] * len(items)

    def warn(self, error: Exception) -> None:
        """Logs a failed request, but not for every job and every retry of an outage."""
        if time.monotonic() - self._warned_at >= _WARNING_INTERVAL_SECONDS:
            self._warned_at = time.monotonic()
            logger.warning("A request failed and will be retried: %s", str(error) or "No node responded in time.")

    async def _send_batch(self, lane: str, items: list[bytes], elapsed_seconds: float) -> list[Json]:
        verb = "extend" if lane == _STATE_LANE else lane
        timeout = self.urgent_timeout if verb in ("extend", "release") else None
        is_costly = len(items) == 1 and lane != "extend"
        diagnosis = Diagnosis(encode_list(verb + "s", [b'{"token":"probe"}']), is_costly=is_costly)
        reply = await self.transport.request(
            "POST", f"/v1/leases/{verb}", encode_list(verb + "s", items), timeout=timeout, diagnosis=diagnosis
        )
        return list(reply["results"])
