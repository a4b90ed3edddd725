"""The form in which all clients store steps, cursors and waits in a job's `resumeState`."""

import json
from dataclasses import dataclass, field
from typing import Any, Literal

from .._models import Json
from .._options import encode

Kind = Literal["step", "cursor", "wait"]

MAX_BYTES = 64 * 1024

_ENCODING_ERRORS = (TypeError, ValueError, RecursionError)


class StateError(Exception):
    """The state cannot be read or changed, and another attempt would not help."""


@dataclass(frozen=True)
class State:
    """One version of the state. It shares no value with the handler, so the worker can send it while the handler continues."""

    members: Json
    sequence: int = 0
    leased: Json = field(default_factory=dict)

    @property
    def has_progressed(self) -> bool:
        """Whether this version has a step that the state in the lease lacks, or a different cursor."""
        return any(self.members.get(section) != self.leased.get(section) for section in ("steps", "cursors"))

    @property
    def fields(self) -> Json:
        """The fields of the extend, nack or release that stores this version."""
        return {"resumeState": self.members, "resumeSequence": self.sequence, "progressed": self.has_progressed}

    def has(self, kind: Kind, name: str) -> bool:
        return name in self.members.get(kind + "s", ())

    def get(self, kind: Kind, name: str) -> Any:
        return json.loads(encode(self.members[kind + "s"][name]))

    def with_entry(self, kind: Kind, name: str, value: object) -> "State":
        try:
            encoded = encode(value)
        except _ENCODING_ERRORS as error:
            advice = "Use a JSON value" + (", or a function with a supported return annotation" if kind == "step" else "")
            raise StateError(f"The value of the {kind} {name!r} is not valid JSON ({error}). {advice}.") from None
        entries = self.members.get(kind + "s", {})
        members = {**self.members, kind + "s": {**entries, name: json.loads(encoded)}}
        # A cursor is advanced often but rarely grows, so the whole state is measured only if it does.
        has_grown = name not in entries or len(encoded) > len(encode(entries[name]))
        if has_grown and (size := len(encode(members))) > MAX_BYTES:
            raise StateError(
                f"With the {kind} {name!r}, the job's resume state would have {size} bytes, but the limit is {MAX_BYTES}. "
                "Store large values elsewhere and keep their keys, and use a cursor instead of one step for each item."
            )
        return State(members, self.sequence + 1, self.leased)


def parse_state(stored: object) -> State:
    try:
        members = {} if stored is None else json.loads(encode(stored))
    except _ENCODING_ERRORS:
        members = None
    if not (
        isinstance(members, dict)
        and all(name in ("steps", "cursors", "waits") and isinstance(entries, dict) for name, entries in members.items())
        and all(_is_wait(wait) for wait in members.get("waits", {}).values())
    ):
        raise StateError("The job's resume state was not written by steps, cursors or waits. Clear it, and retry the job.")
    members = {name: entries for name, entries in members.items() if entries}
    return State(members, leased=members)


def _is_wait(wait: object) -> bool:
    return (
        isinstance(wait, dict)
        and all(type(wait.get(name)) is int and wait[name] >= 0 for name in ("first", "count"))
        and isinstance(failed := wait.get("failed", {}), dict)
        and all(state in ("dead", "cancelled") for state in failed.values())
    )
