"""Runs the tasks of Django 6 on RaftQueue. Add `raftqueue.django` to `INSTALLED_APPS` to get the worker command."""

from ._backend import TaskBackend, enqueue_in_transaction
from ._database import DatabaseMiddleware
from ._worker import JobContext, create_worker

__all__ = ["DatabaseMiddleware", "JobContext", "TaskBackend", "create_worker", "enqueue_in_transaction"]
