"""The parts of a handler that a later run skips as a whole."""

import asyncio
import threading
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import NamedTuple

from .state import Kind


def current_branch() -> object:
    """Returns the caller's task, or else its thread."""
    try:
        return asyncio.current_task()
    except RuntimeError:
        return threading.current_thread()


class Key(NamedTuple):
    kind: Kind
    name: str

    def __str__(self) -> str:
        return f"{self.kind}:{self.name}"


@dataclass
class Iteration:
    """When a cursor was opened, when its current iteration began, and when it last advanced, in ticks of its scope."""

    opened_at: int
    began_at: int | None = None
    advanced_at: int = 0


@dataclass(eq=False)
class Scope:
    """The handler, the body of a running step, or the function that builds the list of a wait.

    Attributes:
        clock: Orders the events of this scope.
        keys: The keys that were used here and that no cursor contains yet, each with its tick.
        running: The steps that were started here and have not ended, each with its tick.
        repeatable: The steps whose last call failed, so that their names may be used again.
        cancelled: The repeatable steps that the handler has cancelled.
        is_interrupted: Whether the error that ends the run was raised here, so that the code may have skipped work.
        has_overlapped: Whether another step of the parent ran at the same time.
        caller: The task or thread that started the step.
    """

    key: Key | None = None
    parent: "Scope | None" = None
    clock: int = 0
    keys: dict[Key, int] = field(default_factory=dict)
    running: dict[Key, int] = field(default_factory=dict)
    cursors: dict[Key, Iteration] = field(default_factory=dict)
    repeatable: set[Key] = field(default_factory=set)
    cancelled: set[Key] = field(default_factory=set)
    follow_ups: int = 0
    follow_up_at: int = 0
    is_interrupted: bool = False
    has_overlapped: bool = False
    caller: object = field(default_factory=current_branch)
    ended: Future[None] = field(default_factory=Future)

    @property
    def is_concurrent(self) -> bool:
        return self.has_overlapped or (self.parent is not None and self.parent.is_concurrent)

    def tick(self) -> int:
        self.clock += 1
        return self.clock

    def take_keys(self, since: int) -> list[str]:
        """Removes the keys that were used after a tick, and returns their stored form."""
        keys = [key for key, used_at in self.keys.items() if used_at > since]
        for key in keys:
            del self.keys[key]
            self.cursors.pop(key, None)
            self.repeatable.discard(key)
            self.cancelled.discard(key)
        return list(map(str, keys))
