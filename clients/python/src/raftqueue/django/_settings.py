"""The `OPTIONS` of a backend."""

from collections.abc import Mapping
from functools import cached_property
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS
from django.utils.module_loading import import_string

from .._middleware.middleware import Middleware
from .._sync_client import Client

_CONNECTION_OPTIONS = ("servers", "token", "ca_file")
_CLIENT_OPTIONS = (*_CONNECTION_OPTIONS, "request_timeout", "retry_for")
_JOB_OPTIONS = ("max_attempts", "retry", "timeout", "expire_after", "keep", "keep_dead", "limits", "tags")
_OPTIONS = (*_CLIENT_OPTIONS, *_JOB_OPTIONS, "middleware", "outbox_database")


class Settings:
    """What the instances of a backend share. Django creates one for each thread, or for each asynchronous request."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        if unknown := [name for name in options if name not in _OPTIONS]:
            raise ImproperlyConfigured(f"{unknown[0]!r} is not an option of RaftQueue. The options are: {', '.join(_OPTIONS)}.")
        self.options = dict(options)
        self.connection = self._select(_CONNECTION_OPTIONS)
        self.job_options = self._select(_JOB_OPTIONS)
        self.outbox_database: str = options.get("outbox_database", DEFAULT_DB_ALIAS)

    # Declaring a task creates its backend, which must neither need the token nor import modules that may declare tasks.
    @cached_property
    def middleware(self) -> list[Middleware]:
        return [import_string(path)() for path in self.options.get("middleware", ())]

    @cached_property
    def client(self) -> Client:
        return Client(**self._select(_CLIENT_OPTIONS), middleware=self.middleware)

    def _select(self, names: tuple[str, ...]) -> dict[str, Any]:
        return {name: self.options[name] for name in names if name in self.options}


_by_alias: dict[str, Settings] = {}


def shared_settings(alias: str, options: Mapping[str, Any]) -> Settings:
    if (settings := _by_alias.get(alias)) is None or settings.options != options:  # Tests can override the options.
        settings = _by_alias[alias] = Settings(options)
    return settings
