"""Holds tasks until their transactions commit."""

import contextvars
import json
from collections.abc import Callable
from weakref import WeakValueDictionary

from django.db import connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.tasks import TaskResult

from .._models import Json

# Only the commit hooks refer to a pending task, so a rollback, which discards them, also removes the entry.
_pending: WeakValueDictionary[str, "_PendingTask"] = WeakValueDictionary()


class _PendingTask:
    def __init__(self, result: TaskResult, send: Callable[[], None], open_count: int) -> None:
        self.result = result
        self._send = send
        self._open_count = open_count
        self._context = contextvars.copy_context()  # Middleware must see the tenant or the trace of the call to `enqueue`.

    def enqueue_task(self) -> None:
        self._open_count -= 1
        if self._open_count:
            return
        try:
            self._context.run(self._send)
        except Exception as error:
            error.add_note(f"The transaction has committed, but {self.result.task.module_path} ({self.result.id}) may be lost.")
            raise
        finally:
            del _pending[self.result.id]


def open_transactions() -> list[BaseDatabaseWrapper]:
    return [connection for connection in connections.all(initialized_only=True) if connection.in_atomic_block]


def send_after_commit(result: TaskResult, send: Callable[[], None], transactions: list[BaseDatabaseWrapper]) -> None:
    """Calls `send` when all transactions have committed, because the task may read rows from any of their databases."""
    pending = _pending[result.id] = _PendingTask(result, send, len(transactions))
    for connection in transactions:
        # Django logs the error of a robust hook. Raising it would discard the later hooks, including those of other tasks.
        connection.on_commit(pending.enqueue_task, robust=True)


def pending_result(result_id: str) -> TaskResult | None:
    return pending.result if (pending := _pending.get(result_id)) else None


def find_in_outbox(database: str, marker: str, queue: str) -> Json | None:
    with connections[database].cursor() as cursor:
        cursor.execute("select job from raftqueue_outbox where queue = %s and job like %s", [queue, f'%"key":"{marker}"%'])
        return json.loads(row[0]) if (row := cursor.fetchone()) else None
