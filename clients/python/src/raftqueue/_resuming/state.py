"""The form in which all clients store steps, cursors and waits in a job's `resumeState`."""

import json
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from .._models import Json
from .._options import ENCODING_ERRORS, encode

Kind = Literal["step", "cursor", "wait", "sleep", "receive", "failure", "attempt", "order", "hold", "call"]

MAX_BYTES = 1 << 20


class StateError(Exception):
    """The state cannot be read or changed, or the handler could not resume from it. Another attempt would not help."""


@dataclass(frozen=True)
class State:
    """One version of the state. It shares no value with the handler, so the worker can send it while the handler continues."""

    members: Json
    sequence: int = 0
    leased: Json = field(default_factory=dict)
    has_new_failure: bool = False
    max_bytes: int = MAX_BYTES  # An upper bound of the size, because measuring every change would block the event loop.

    @property
    def has_progressed(self) -> bool:
        return self.has_new_failure or self.has_new_work

    @property
    def has_new_work(self) -> bool:
        """Whether this version has a step that the state in the lease lacks, or a different cursor."""
        return any(self.members.get(section) != self.leased.get(section) for section in ("steps", "cursors"))

    @property
    def fields(self) -> Json:
        """The fields of the extend, nack or release that stores this version."""
        return {"resumeState": self.members, "resumeSequence": self.sequence, "progressed": self.has_progressed}

    def as_patch(self, fields: Json) -> Json:
        """Replaces the whole state in the fields of a call with its changes since this version, which the cluster has."""
        patch = {name: value for name, value in fields.items() if name != "resumeState"}
        patch["resumePatch"] = list(_changes("", self.members, fields["resumeState"]))
        patch["resumeSequence"] = max(fields["resumeSequence"], self.sequence + 1)  # A release may have changed nothing.
        return patch | ({"resumeBase": self.sequence} if self.sequence else {})

    @property
    def read_counts(self) -> dict[str, int]:
        """How many messages of each name all runs have read or skipped, which is also the index of the next one."""
        counts: dict[str, int] = {}
        for receive in self.members.get("receives", {}).values():
            if (last := receive.get("index", receive.get("skipped"))) is not None:
                counts[receive["message"]] = max(counts.get(receive["message"], 0), last + 1)
        return counts

    def has(self, kind: Kind, name: str) -> bool:
        return name in self.members.get(_section_of(kind), ())

    def get(self, kind: Kind, name: str) -> Any:
        return json.loads(encode(self.members[_section_of(kind)][name]))

    def with_entry(self, kind: Kind, name: str, value: object) -> "State":
        try:
            encoded = encode(value)
        except ENCODING_ERRORS as error:
            advice = "Use a JSON value" + (", or a function with a supported return annotation" if kind == "step" else "")
            subject = "error's details in the step" if kind == "failure" else kind
            raise StateError(f"The value of the {subject} {name!r} is not valid JSON ({error}). {advice}.") from None
        entries = self.members.get(_section_of(kind), {})
        members = {**self.members, _section_of(kind): {**entries, name: json.loads(encoded)}}
        growth = len(encoded) + (-len(encode(entries[name])) if name in entries else len(encode({_section_of(kind): {name: 0}})))
        size = _check_size(members, self.max_bytes + growth, f"the {kind} {name!r}")
        has_new_failure = self.has_new_failure or (kind == "failure" and name not in entries)
        return State(members, self.sequence + 1, self.leased, has_new_failure, size)

    def contained(self, key: str) -> list[str]:
        """Returns the keys that were used directly in a step's body, or in a cursor's finished iterations."""
        return list(self.members.get("contains", {}).get(key, ()))

    def closure(self, keys: list[str]) -> set[str]:
        """Returns the keys and all keys that they contain, at any depth."""
        found, remaining = set(), list(keys)
        while remaining:
            if (key := remaining.pop()) not in found:
                found.add(key)
                remaining += self.contained(key)
        return found

    def with_contained(self, key: str, keys: list[str]) -> "State":
        if keys == self.contained(key):
            return self
        state = self._with_section("contains", self.members.get("contains", {}) | {key: keys})
        max_bytes = self.max_bytes + len(encode({"contains": {key: keys}}))
        return replace(state, max_bytes=_check_size(state.members, max_bytes, f"the names in {key!r}"))

    def with_holds(self, holds: Json) -> "State":
        """Omits the holds if they would take space that results may need."""
        state = self._with_section("holds", self.members.get("holds", {}) | holds)
        if (size := self.max_bytes + len(encode({"holds": holds}))) > MAX_BYTES // 2:
            size = len(encode(state.members))
        return replace(state, max_bytes=size) if size <= MAX_BYTES // 2 else self

    def with_last_receive(self, name: str, receive: Json) -> "State":
        """Changes a receive when the run has ended, and can no longer be rejected for the size of its state."""
        return self._with_section("receives", self.members.get("receives", {}) | {name: receive})

    def without(self, names: Collection[str], *kinds: Kind) -> "State":
        state = self
        for section in map(_section_of, kinds):
            entries = self.members.get(section, {})
            if any(name in entries for name in names):
                state = state._with_section(section, {name: entry for name, entry in entries.items() if name not in names})
        return state

    def _with_section(self, section: str, entries: Json) -> "State":
        members = _without_empty(self.members | {section: _without_empty(entries)})
        return replace(self, members=members, sequence=self.sequence + 1)


def parse_state(stored: object) -> State:
    try:
        members = {} if stored is None else json.loads(encode(stored))
    except ENCODING_ERRORS:
        members = None
    if not (
        isinstance(members, dict)
        and all(name in _SECTIONS and isinstance(entries, dict) for name, entries in members.items())
        and all(_SECTIONS[name](entry) for name, entries in members.items() for entry in entries.values())
    ):
        raise StateError("The job's resume state has an unknown format.")
    members = _without_empty(members)
    return State(members, leased=members)


def _changes(path: str, before: Json, after: Json) -> Iterator[Json]:
    """Yields a JSON Patch for the state or a section. Versions share their unchanged values, and `==` confuses 1 with true."""

    def path_of(name: str) -> str:
        return f"{path}/{name.replace('~', '~0').replace('/', '~1')}"

    yield from ({"op": "remove", "path": path_of(name)} for name in before if name not in after)
    for name, value in after.items():
        if name in before and before[name] is value:
            continue
        if name in before and not path:
            yield from _changes(path_of(name), before[name], value)
        elif name in before and path == "/contains" and value[: len(before[name])] == before[name]:
            # The keys of a cursor grow with every iteration that has a step.
            yield from ({"op": "add", "path": path_of(name) + "/-", "value": key} for key in value[len(before[name]) :])
        else:
            yield {"op": "add", "path": path_of(name), "value": value}


def _section_of(kind: Kind) -> str:
    return {"order": "order", "call": "after"}.get(kind, kind + "s")


def _without_empty(members: Json) -> Json:
    return {name: entries for name, entries in members.items() if entries}


def _check_size(members: Json, size: int, addition: str) -> int:
    if size > MAX_BYTES and (size := len(encode(members))) > MAX_BYTES:
        raise StateError(
            f"With {addition}, the job's resume state would have {size} bytes, but the limit is {MAX_BYTES}. "
            "Store large values elsewhere and keep their keys, and use a cursor instead of one step for each item."
        )
    return size


def _is_names(names: object) -> bool:
    return isinstance(names, list) and all(isinstance(name, str) for name in names)


def _is_failure(failure: object) -> bool:
    return (
        isinstance(failure, dict)
        and all(isinstance(failure.get(name), str) for name in ("type", "message"))
        and isinstance(failure.get("continued", False), bool)
    )


def _is_wait(wait: object) -> bool:
    return (
        isinstance(wait, dict)
        and all(type(wait.get(name)) is int and wait[name] >= 0 for name in ("first", "count"))
        and type(wait.get("followUps", 0)) is int
        and isinstance(failed := wait.get("failed", {}), dict)
        and all(state in ("dead", "cancelled") for state in failed.values())
    )


def _is_receive(receive: object) -> bool:
    return (
        isinstance(receive, dict)
        and isinstance(receive.get("message"), str)
        and type(receive.get("deadline")) is int
        and all(type(receive.get(name, 0)) is int for name in ("index", "unfit", "skipped"))
    )


_SECTIONS: dict[str, Callable[[object], bool]] = {
    "steps": lambda _: True,
    "cursors": lambda _: True,
    "waits": _is_wait,
    "sleeps": lambda end_ms: type(end_ms) is int,
    "receives": _is_receive,
    "failures": _is_failure,
    "attempts": lambda count: type(count) is int and count > 0,
    "order": lambda rank: type(rank) is int and rank > 0,
    "holds": lambda hold: isinstance(hold, list) and len(hold) == 2 and all(type(each) is int and each >= 0 for each in hold),
    "contains": _is_names,
    "after": lambda number: type(number) is int and number > 0,
}
