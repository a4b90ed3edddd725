"""Keeps the branch that a handler took when a timer or I/O beat a step, whose stored outcome would otherwise win in a replay."""

import time

from .run_control import RunControl
from .scope import Call

_MARGIN_MS = 1000


def record_holds(control: RunControl, detached: Call) -> None:
    """Records that the pending siblings had not returned at this call. The caller is in a transaction."""
    holds = {
        other.key.name: [count, round((detached.created_at - other.created_at) * 1000)]
        for other in detached.scope.calls.values()
        if other.is_async and not other.is_replayed and (count := detached.position - other.position) > other.hold_calls
    }
    if holds:
        control.state = control.state.with_holds(holds)
        control.decided_sequence = control.state.sequence


def read_hold(control: RunControl, call: Call) -> None:
    if hold := control.state.leased.get("holds", {}).get(call.key.name):
        call.hold_calls, elapsed_ms = hold
        call.hold_until = call.created_at + (2 * elapsed_ms + _MARGIN_MS) / 1000  # Changed code may never make the calls.
        call.has_overlapped = True


def is_held(control: RunControl, call: Call) -> bool:
    """Returns whether the handler has yet to make the calls that preceded this outcome in an earlier run."""
    return (
        call.scope.step_count - call.position < call.hold_calls
        and time.monotonic() < call.hold_until
        and not (control.is_abandoned(call.scope) or control.must_unwind(call.scope))
    )
