"""Integrates RaftQueue with Django. `DatabaseMiddleware` needs Django 5.2, and the backend for `django.tasks` needs Django 6."""

from typing import TYPE_CHECKING

import django

from ._database import DatabaseMiddleware
from ._internals import check_internals

check_internals()  # Web servers do not run Django's system checks.

__all__ = ["DatabaseMiddleware"]

if TYPE_CHECKING or django.VERSION >= (6, 0):
    from ._backend import TaskBackend, enqueue_in_transaction
    from ._worker import JobContext, create_worker

    __all__ += ["JobContext", "TaskBackend", "create_worker", "enqueue_in_transaction"]
