"""Holds tasks until their transactions commit."""

import contextvars
import json
from collections.abc import Callable
from functools import partial
from weakref import WeakValueDictionary, finalize

from django.db import DEFAULT_DB_ALIAS, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.tasks import TaskResult

from .._logs import logger
from .._models import Json
from ._commit_hooks import after_commit

# Only the commit hooks refer to a pending task, so a rollback, which discards them, also removes the entry.
_pending: WeakValueDictionary[str, "_PendingTask"] = WeakValueDictionary()


class _PendingTask:
    def __init__(self, result: TaskResult, send: Callable[[], None], transactions: list[BaseDatabaseWrapper]) -> None:
        self.result = result
        self._send = send
        self._open = set(transactions)
        self._report_rollback: finalize[..., _PendingTask] | None = None
        self._context = contextvars.copy_context()  # Middleware must see the tenant or the trace of the call to `enqueue`.

    def on_commit(self, connection: BaseDatabaseWrapper) -> None:
        self._open.remove(connection)
        name = f"{self.result.task.module_path} ({self.result.id})"
        if self._report_rollback:
            self._report_rollback.detach()
        if self._open:
            # Django has no hook for a rollback, but a rollback releases this object.
            message = "The database %r has committed, but %s was discarded, because another database rolled back."
            self._report_rollback = finalize(self, logger.error, message, connection.alias, name)
            return
        try:
            self._context.run(self._send)
        except Exception as error:
            message = f"The transaction has committed, but {name} may be lost."
            logger.exception(message)
            error.add_note(message)
            raise
        finally:
            del _pending[self.result.id]


def open_transactions() -> list[BaseDatabaseWrapper]:
    """Omits the transactions that `TestCase` opens in other databases, because tests run the hooks of the default one."""
    return [
        connection
        for connection in connections.all(initialized_only=True)
        if connection.in_atomic_block
        and (connection.alias == DEFAULT_DB_ALIAS or not getattr(connection.atomic_blocks[-1], "_from_testcase", False))
    ]


def is_manual(connection: BaseDatabaseWrapper) -> bool:
    """Returns whether the application has turned autocommit off, in which case a commit runs no hooks."""
    if connection.in_atomic_block:
        return not connection.commit_on_exit
    return connection.connection is not None and not connection.autocommit


def send_after_commit(result: TaskResult, send: Callable[[], None], transactions: list[BaseDatabaseWrapper]) -> None:
    """Calls `send` when all transactions have committed, because the task may read rows from any of their databases."""
    pending = _pending[result.id] = _PendingTask(result, send, transactions)
    for connection in transactions:
        after_commit(connection, partial(pending.on_commit, connection))


def pending_result(result_id: str) -> TaskResult | None:
    return pending.result if (pending := _pending.get(result_id)) else None


def find_in_outbox(database: str, marker: str, queue: str) -> Json | None:
    with connections[database].cursor() as cursor:
        cursor.execute("select job from raftqueue_outbox where queue = %s and job like %s", [queue, f'%"key":"{marker}"%'])
        return json.loads(row[0]) if (row := cursor.fetchone()) else None
