"""The jobs whose handlers are running in any worker of this process."""

import os
from typing import Protocol

from .._models import Job


class _Attempt(Protocol):
    @property
    def may_be_running(self) -> bool:
        """A thread that outlives its worker's event loop cannot report its end, so its entry can be stale."""


_attempts: dict[object, _Attempt] = {}
_SUSPECT = object()


def try_add(job: Job, attempt: _Attempt) -> bool:
    """Returns False if the handler of another attempt of the job is still running."""
    return _try_hold(_key(job), attempt)


def remove(job: Job, attempt: _Attempt) -> None:
    if _attempts.get(key := _key(job)) is attempt:
        del _attempts[key]


def try_add_suspect(attempt: _Attempt) -> bool:
    """Returns False if it is another suspect's turn."""
    return _try_hold(_SUSPECT, attempt)


def remove_suspect(attempt: _Attempt) -> None:
    if _attempts.get(_SUSPECT) is attempt:
        del _attempts[_SUSPECT]


def _try_hold(key: object, attempt: _Attempt) -> bool:
    if (holder := _attempts.setdefault(key, attempt)) is not attempt:
        if holder.may_be_running:
            return False
        _attempts[key] = attempt
    return True


def _key(job: Job) -> object:
    # Clusters issue the same ids, and their addresses do not identify them, because two workers can use different nodes.
    return job.raw["id"], job.raw["queue"], job.raw["createdAt"]


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_attempts.clear)
