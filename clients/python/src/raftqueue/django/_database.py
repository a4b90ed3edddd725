"""Gives each job the database and cache connections that Django gives a request."""

import asyncio
import contextvars
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager

from asgiref.sync import SyncToAsync, ThreadSensitiveContext
from django.core.cache import close_caches
from django.db import close_old_connections, connections, reset_queries

from .._logs import logger
from .._middleware.middleware import Middleware
from .._running_job import RunningJob
from .._threads import DaemonExecutor


class DatabaseMiddleware(Middleware):
    """Closes database connections that are broken or older than `CONN_MAX_AGE`, before and after each handler.

    An `async def` handler gets its own thread for queries, whose connections are closed when the handler ends. This does not
    apply to batch handlers, so write those with a plain `def`.
    """

    def handle(self, job: RunningJob) -> AbstractContextManager[object]:
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return _renew_connections()
        return _use_own_thread()


@contextmanager
def _renew_connections() -> Iterator[None]:
    reset_queries()
    close_old_connections()
    try:
        yield
    finally:
        close_old_connections()
        close_caches()


@contextmanager
def _use_own_thread() -> Iterator[None]:
    # By default, `sync_to_async` runs the queries of all jobs in one thread, on a connection that is never renewed. Django's ASGI
    # handler avoids that with `async with ThreadSensitiveContext()`, but a middleware cannot await.
    context, thread = ThreadSensitiveContext(), DaemonExecutor(1)
    SyncToAsync.context_to_thread_executor[context] = thread
    token = SyncToAsync.thread_sensitive_context.set(context)
    try:
        yield
    finally:
        SyncToAsync.thread_sensitive_context.reset(token)
        del SyncToAsync.context_to_thread_executor[context]
        thread.submit(contextvars.copy_context().run, _close_connections)  # The caches are in context variables.
        thread.shutdown()


def _close_connections() -> None:
    try:
        connections.close_all()
        close_caches()
    except Exception:
        logger.exception("A job's database or cache connection could not be closed.")
