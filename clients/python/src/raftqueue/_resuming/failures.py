"""The step failures that a handler has caught. Later runs raise them again, so that the handler keeps its branch."""

from dataclasses import dataclass, field
from typing import NoReturn

from .._error_text import native_field
from .._models import Json
from .run_control import RunControl
from .scope import Key, Scope, current_branch
from .state import Kind, StateError
from .stored_error import dump_error, load_error


@dataclass(eq=False)
class _Failure:
    """An error that a step has raised in `scope`. `lost` names the parts that a replayed error lacks."""

    key: Key
    scope: Scope
    error: BaseException
    stored: Json
    used_before: set[str]
    lost: list[str] = field(default_factory=list)
    body: Scope | None = None


class Failures:
    """Each method must be called in a transaction.

    A handler might treat an incompletely rebuilt error differently. A run that has replayed one must therefore reach
    every stored step, except those in its `optional`, which may belong to the handling of a forgotten failure.
    """

    def __init__(self, control: RunControl) -> None:
        self._control = control
        self._raised: list[_Failure] = []
        self._pending: list[_Failure] = []
        self._replayed: list[_Failure] = []

    def add(self, key: Key, scope: Scope, error: BaseException, body: Scope) -> None:
        failure = _Failure(key, scope, error, dump_error(error), set(self._control.used), body=body)
        self._raised.append(failure)
        self._pending.append(failure)
        scope.repeatable.add(key)

    def replay(self, key: Key, scope: Scope) -> BaseException | None:
        """Returns the error that this call of a step raised in an earlier run, if any."""
        if not (stored := self._stored(key)):
            return None
        index = sum(failure.key == key and failure.scope is scope for failure in self._raised)
        if index >= len(stored):
            return None
        error, lost = load_error(stored[index])
        failure = _Failure(key, scope, error, stored[index], set(self._control.used), lost)
        self._raised.append(failure)
        self._replayed.append(failure)
        scope.repeatable.add(key)
        return error

    def on_call(self) -> None:
        """Adds the pending failures to the state, because the handler has continued after them."""
        control = self._control
        while self._pending:
            failure = self._pending.pop(0)
            if failure.body and (failure.body.is_concurrent or failure.body.caller is not current_branch()):
                failure.stored["overlapped"] = True  # Another branch may have continued, although nothing caught the error.
            _add_optional(failure.stored, set(map(str, self._keys("step"))) - control.used)
            control.state = control.state.with_entry("failure", failure.key.name, [*self._stored(failure.key), failure.stored])
            control.decided_sequence = control.state.sequence

    def check_branch(self) -> None:
        """Verifies that a run that succeeds or begins a new wait has kept the branches of the earlier runs."""
        for failure in reversed(self._replayed):
            if failure.lost and (omission := self._unreached(failure, "step")):
                _reject(failure, omission)

    def check_new_work(self, scope: Scope) -> None:
        """Verifies that every run would start this work."""
        if scope.cancelled:
            kind, name = min(scope.cancelled)
            raise StateError(
                f"The handler cancelled the {kind} {name!r} and continued, but a later run would repeat it and could take "
                "another branch. Put the timeout inside its function: lambda: asyncio.wait_for(call(), 10). If a TaskGroup "
                "cancelled it because a sibling failed, use asyncio.gather(…, return_exceptions=True) instead."
            )

    def on_left(self, scope: Scope, error: BaseException) -> None:
        """Forgets the failures that were not handled, so that a retry runs their steps again."""
        causes, raised = _causes(error), list(self._raised)
        for failure in (each for each in self._replayed if each.lost):
            if any(native_field(cause, "obj", AttributeError) is failure.error for cause in causes.values()):
                _reject(failure, "read a missing attribute")
            if failure.scope is scope and id(failure.error) in causes:
                self._check_uncaught(failure)
        if forgotten := [failure for failure in self._raised if failure.scope is scope and id(failure.error) in causes]:
            self.drop({str(failure.key) for failure in forgotten})
            first = next(failure for failure in raised if failure.key in {each.key for each in forgotten})
            self._make_optional(set(map(str, self._keys("step"))) & (self._control.used - first.used_before))
        self._pending = [failure for failure in self._pending if failure.scope is not scope]

    def note_for(self, error: BaseException) -> str:
        """Explains why the retries of an attempt that failed with this error do not call a failed step."""
        causes, kept = _causes(error), [failure for failure in self._replayed if failure in self._raised]
        if not kept or any(id(failure.error) in causes for failure in self._replayed):
            return ""
        return (
            f"The step {kept[-1].key.name!r} did not run again because its failure was caught earlier; "
            "to retry it, raise its error again, or pass that as the cause with `raise … from error`."
        )

    def drop(self, keys: set[str]) -> None:
        for failures in (self._raised, self._pending):
            failures[:] = [failure for failure in failures if str(failure.key) not in keys]
        self._control.state = self._control.state.without_failures(keys)

    def _check_uncaught(self, failure: _Failure) -> None:
        if failure.stored.get("overlapped") or failure.scope.is_concurrent:
            return
        if "class" in failure.lost:
            _reject(failure, "did not catch it")
        if omission := self._unreached(failure, "step") or self._unreached(failure, "wait"):
            _reject(failure, omission)

    def _unreached(self, failure: _Failure, kind: Kind) -> str | None:
        for key in self._keys(kind):
            if str(key) not in self._control.used and str(key) not in failure.stored.get("optional", ()):
                return f"did not reach the {kind} {key.name!r}"
        return None

    def _make_optional(self, keys: set[str]) -> None:
        for key in self._keys("failure") if keys else ():
            for stored in (failures := self._stored(key)):
                _add_optional(stored, keys)
            self._control.state = self._control.state.with_entry("failure", key.name, failures)

    def _keys(self, kind: Kind) -> list[Key]:
        return [Key(kind, name) for name in self._control.state.members.get(kind + "s", ())]

    def _stored(self, key: Key) -> list[Json]:
        state = self._control.state
        return list(state.get("failure", key.name)) if state.has("failure", key.name) else []


def _add_optional(stored: Json, keys: set[str]) -> None:
    if keys and "lost" in stored:
        stored["optional"] = sorted(keys.union(stored.get("optional", ())))


def _reject(failure: _Failure, difference: str) -> NoReturn:
    raise StateError(
        f"An earlier run caught the error of the step {failure.key.name!r} ({failure.stored['type']}). This run got an "
        f"incomplete copy (lost: {', '.join(failure.lost)}), and {difference}. Catch only the expected error inside the step, "
        "and return a value: try: return charge() / except CardDeclined: return None"
    )


def _causes(error: BaseException) -> dict[int, BaseException]:
    """Omits `__context__`, which also links the failure of a fallback to the error that the fallback handles."""
    found, remaining = {}, [error]
    while remaining:
        if id(error := remaining.pop()) not in found:
            found[id(error)] = error
            remaining += native_field(error, "exceptions", BaseExceptionGroup) or ()
            remaining += [] if (cause := native_field(error, "__cause__")) is None else [cause]
    return found
