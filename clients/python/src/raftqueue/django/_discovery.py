"""Finds the application's tasks. A job's type is never imported, because anyone who may enqueue can choose it."""

import sys

from django.tasks import Task
from django.utils.module_loading import autodiscover_modules

_known: dict[str, Task] = {}


def discover_tasks() -> dict[str, Task]:
    """Imports the `tasks` module of each installed application, and returns the tasks of all imported modules by their paths."""
    autodiscover_modules("tasks")
    for module in sys.modules.copy().values():
        for value in list(getattr(module, "__dict__", {}).values()):
            if issubclass(type(value), Task):  # `isinstance` would evaluate lazy objects.
                _known[value.module_path] = value
    return dict(_known)


def find_task(path: str) -> Task | None:
    return _known.get(path) or discover_tasks().get(path)
