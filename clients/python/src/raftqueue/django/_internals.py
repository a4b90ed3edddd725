"""Checks the undocumented parts of Django and asgiref on which the integration relies."""

import asgiref
import django
from asgiref.sync import SyncToAsync
from django.core.exceptions import ImproperlyConfigured
from django.db.backends.dummy.base import DatabaseWrapper

_CONNECTION_MEMBERS = (
    "atomic_blocks",
    "autocommit",
    "commit_on_exit",
    "connection",
    "in_atomic_block",
    "run_and_clear_commit_hooks",
    "run_on_commit",
    "validate_no_atomic_block",
)


def check_internals() -> None:
    """Raises `ImproperlyConfigured` for a change that would otherwise lose tasks after their transaction has committed."""
    connection = DatabaseWrapper({})  # It needs neither settings nor a database.
    for name in _CONNECTION_MEMBERS:
        _require(hasattr(connection, name), f"BaseDatabaseWrapper.{name}")
    for name in ("context_to_thread_executor", "thread_sensitive_context"):
        _require(hasattr(SyncToAsync, name), f"SyncToAsync.{name}")

    calls: list[None] = []

    def hook() -> None:
        calls.append(None)

    connection.in_atomic_block = True
    connection.on_commit(hook)
    is_listed = any(isinstance(entry, tuple) and entry[1:2] == (hook,) for entry in connection.run_on_commit)
    _require(is_listed, "BaseDatabaseWrapper.run_on_commit")
    connection.in_atomic_block = False
    connection.run_and_clear_commit_hooks()
    _require(len(calls) == 1 and not connection.run_on_commit, "BaseDatabaseWrapper.run_and_clear_commit_hooks")


def _require(is_unchanged: bool, name: str) -> None:
    if not is_unchanged:
        raise ImproperlyConfigured(
            f"raftqueue.django relies on {name}, which is missing or has changed in Django {django.__version__} with asgiref "
            f"{asgiref.__version__}. Upgrade raftqueue, or check whether another package replaces it."
        )
