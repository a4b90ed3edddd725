"""Writes jobs to the outbox table."""

from collections.abc import Iterator, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager, contextmanager
from typing import Any, Protocol, Unpack

from .._middleware.enqueuing import enqueuing
from .._middleware.middleware import Middleware, checked
from .._options import JobOptions, encode
from .._tasks.task_call import TaskCall, resolve


class _Connection(Protocol):
    def cursor(self) -> AbstractContextManager[Any]: ...


class _AsyncConnection(Protocol):
    def cursor(self) -> AbstractAsyncContextManager[Any]: ...


class JobOutbox:
    """Enqueues a job if and only if a database transaction commits. It never contacts the cluster. Thread-safe.

    Args:
        middleware: Runs around each insert, as a client's middleware does around an enqueue.
        schema: The case-sensitive PostgreSQL schema that contains the table. By default, the search path decides.
    """

    def __init__(self, *, middleware: Sequence[Middleware] = (), schema: str | None = None) -> None:
        self._middleware = checked(middleware)
        prefix = "" if schema is None else '"' + schema.replace('"', '""').replace("%", "%%") + '".'
        self._insert = f"insert into {prefix}raftqueue_outbox (queue, job) values (%s, %s)"

    def enqueue(
        self, connection: _Connection, queue: str | TaskCall[Any], payload: Any = None, **options: Unpack[JobOptions]
    ) -> None:
        """Inserts a job in the connection's current transaction, and does not commit. The job has no id until it is relayed.

        The driver's exceptions pass through. The cluster validates the job only when it is relayed.

        Args:
            connection: A `psycopg.Connection`, or `django.db.connection`.
            queue, payload, options: As for `Client.enqueue`. The result of `Task.bind` replaces the queue and the payload.

        Raises:
            ValueError: The job has a `ref`, or a `#name` in `depends_on`. Nothing was written.
        """
        with self._row(queue, payload, options) as row, connection.cursor() as cursor:
            cursor.execute(self._insert, row)

    async def enqueue_async(
        self, connection: _AsyncConnection, queue: str | TaskCall[Any], payload: Any = None, **options: Unpack[JobOptions]
    ) -> None:
        """Like `enqueue`, for a `psycopg.AsyncConnection`."""
        with self._row(queue, payload, options) as row:
            async with connection.cursor() as cursor:
                await cursor.execute(self._insert, row)

    @contextmanager
    def _row(self, target: str | TaskCall[Any], payload: object, options: JobOptions) -> Iterator[tuple[str, str]]:
        queue, job = resolve(target, payload, options)
        if "ref" in job or any(name.startswith("#") for name in job.get("dependsOn", ())):
            raise ValueError("The rows of an outbox are independent, so a job cannot have a ref or depend on one. Use job ids.")
        with enqueuing(self._middleware, queue, [job], deferred=True):
            yield queue, encode(job).decode()
