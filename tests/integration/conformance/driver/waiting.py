"""The assertions of the scenarios."""

import os
import time

# Only a failing scenario waits this long.
TIMEOUT_SECONDS = float(os.environ.get("RAFTQUEUE_CONFORMANCE_TIMEOUT_SECONDS", "60"))


class Failure(Exception):
    """A scenario observed something other than what users are promised."""


def expect(what, actual, expected):
    if actual != expected:
        raise Failure(f"{what}: expected {expected!r:.300}, but found {actual!r:.300}")


def require(claim, holds):
    if not holds:
        raise Failure(f"it is not true that {claim}")


def until(claim, probe, timeout_seconds=TIMEOUT_SECONDS):
    """Calls `probe` until it returns a true value, and returns that value."""
    deadline = time.monotonic() + timeout_seconds
    while not (value := probe()):
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting until {claim}")
        time.sleep(0.1)
    return value
