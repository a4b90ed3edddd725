"""The `OPTIONS` of a backend."""

from collections.abc import Mapping
from functools import cached_property
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS
from django.utils.module_loading import import_string

from .._middleware.middleware import Middleware
from .._sync_client import Client
from ._result_ids import ResultIds

_CONNECTION_OPTIONS = ("servers", "token", "ca_file")
_CLIENT_OPTIONS = (*_CONNECTION_OPTIONS, "request_timeout", "retry_for")
_JOB_OPTIONS = ("max_attempts", "retry", "timeout", "expire_after", "keep", "keep_dead", "limits", "tags")
_OPTIONS = (*_CLIENT_OPTIONS, *_JOB_OPTIONS, "middleware", "outbox", "outbox_database", "tasks")


class Settings:
    """What the instances of a backend share. Django creates one for each thread, or for each asynchronous request."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        _check_names(options, _OPTIONS, "RaftQueue")
        self.options = dict(options)
        self.connection = self._select(_CONNECTION_OPTIONS)
        self.job_options = self._select(_JOB_OPTIONS)
        self.task_options = {path: dict(values) for path, values in options.get("tasks", {}).items()}
        for path, values in self.task_options.items():
            _check_names(values, _JOB_OPTIONS, f"the task {path}")
        self.uses_outbox: bool = options.get("outbox", False)
        self.outbox_database: str = options.get("outbox_database", DEFAULT_DB_ALIAS)

    # Declaring a task creates its backend, which must neither need the token nor import modules that may declare tasks.
    @cached_property
    def middleware(self) -> list[Middleware]:
        return [import_string(path)() for path in self.options.get("middleware", ())]

    @cached_property
    def client(self) -> Client:
        return Client(**self._select(_CLIENT_OPTIONS), middleware=self.middleware)

    @cached_property
    def result_ids(self) -> ResultIds:
        return ResultIds(self.client)

    def _select(self, names: tuple[str, ...]) -> dict[str, Any]:
        return {name: self.options[name] for name in names if name in self.options}


def _check_names(options: Mapping[str, Any], known: tuple[str, ...], owner: str) -> None:
    if unknown := [name for name in options if name not in known]:
        raise ImproperlyConfigured(f"{unknown[0]!r} is not an option of {owner}. The options are: {', '.join(known)}.")


_by_alias: dict[str, Settings] = {}


def shared_settings(alias: str, options: Mapping[str, Any]) -> Settings:
    if (settings := _by_alias.get(alias)) is None or settings.options != options:  # Tests can override the options.
        settings = _by_alias[alias] = Settings(options)
    return settings
