"""Keeps a run from storing work that a database can still roll back."""

import sys

from .scope import Key
from .state import StateError


def require_no_transaction(key: Key) -> None:
    # Django is optional, and an application that has not loaded or configured it has no connections.
    connections = getattr(sys.modules.get("django.db"), "connections", None)
    if connections is None or not sys.modules["django.conf"].settings.configured:
        return
    for connection in connections.all(initialized_only=True):
        if any(not getattr(block, "_from_testcase", False) for block in connection.atomic_blocks):
            raise StateError(
                f"The {key.kind} {key.name!r} is used inside transaction.atomic of the database {connection.alias!r}, so later "
                "runs would skip work that was rolled back. Begin and end the transaction inside one step, or between advances."
            )
