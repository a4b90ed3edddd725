"""The step failures that a handler has caught. Later runs raise them again, so that the handler keeps its branch."""

from dataclasses import dataclass
from typing import NoReturn

from .._models import Json
from .run_control import RunControl
from .scope import Key, Scope
from .state import StateError
from .stored_error import dump_error, load_error


@dataclass(eq=False)
class _Failure:
    """An error that a step has raised in `scope`, which had added `follow_ups` follow-up jobs by then."""

    key: Key
    scope: Scope
    follow_ups: int
    error: BaseException
    stored: Json
    needs_guard: bool = False
    must_be_caught: bool = False


class Failures:
    """Each method must be called in a transaction.

    A handler might treat an incompletely rebuilt error differently. Such a failure is therefore guarded: it is stored with
    the call that followed it, which a later run has to make too.
    """

    def __init__(self, control: RunControl) -> None:
        self._control = control
        self._raised: list[_Failure] = []
        self._pending: list[_Failure] = []
        self._guarded: list[_Failure] = []

    def add(self, key: Key, scope: Scope, error: BaseException, *, has_overlapped: bool) -> None:
        stored, is_complete = dump_error(error)
        failure = _Failure(key, scope, scope.follow_ups, error, stored, needs_guard=not is_complete and not has_overlapped)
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
        error, has_class = load_error(stored[index])
        failure = _Failure(key, scope, scope.follow_ups, error, stored[index])
        self._raised.append(failure)
        if "next" in failure.stored:
            self._guarded.append(failure)
        else:
            failure.must_be_caught = not has_class
        scope.repeatable.add(key)
        return error

    def on_call(self, key: Key, scope: Scope) -> None:
        """Adds the pending failures to the state, because the handler has continued after them."""
        control = self._control
        for failure in [each for each in self._guarded if each.stored["next"]["key"] == str(key)]:
            if failure.scope.follow_ups - failure.follow_ups != failure.stored["next"]["followUps"]:
                _reject_branch(failure)
            self._guarded.remove(failure)
        while self._pending:
            failure = self._pending.pop(0)
            if failure.needs_guard and failure.scope is scope:
                failure.stored["next"] = {"key": str(key), "followUps": scope.follow_ups - failure.follow_ups}
            control.state = control.state.with_entry("failure", failure.key.name, [*self._stored(failure.key), failure.stored])
            control.decided_sequence = control.state.sequence

    def check_branch(self, scope: Scope) -> None:
        for failure in self._guarded:
            if failure.scope is scope and self._has_diverged(failure):
                _reject_branch(failure)

    def check_new_work(self, scope: Scope) -> None:
        """Verifies that every run would start this work."""
        self.check_branch(scope)
        if scope.cancelled:
            raise StateError(
                f"The handler cancelled the step {min(scope.cancelled).name!r} and continued, but a later run would repeat the "
                "step and could take another branch. Put the timeout inside the step: "
                "await job.step_async(name, lambda: asyncio.wait_for(call(), 10))"
            )

    def on_left(self, scope: Scope, error: BaseException) -> None:
        """Forgets the failures that were not handled, so that a retry runs their steps again."""
        causes, failures = _causes(error), [failure for failure in self._raised if failure.scope is scope]
        for failure in failures:
            was_replayed_incompletely = failure.must_be_caught or (failure in self._guarded and self._has_diverged(failure))
            lacks_field = isinstance(error, AttributeError) and error.obj is failure.error
            if was_replayed_incompletely and (id(failure.error) in causes or lacks_field):
                _reject_branch(failure)
        self.drop({str(failure.key) for failure in failures if id(failure.error) in causes})
        self._pending = [failure for failure in self._pending if failure.scope is not scope]

    def drop(self, keys: set[str]) -> None:
        for failures in (self._raised, self._pending, self._guarded):
            failures[:] = [failure for failure in failures if str(failure.key) not in keys]
        self._control.state = self._control.state.without_failures(keys)

    def _has_diverged(self, failure: _Failure) -> bool:
        expected = failure.stored["next"]["key"]
        return expected == str(failure.key) or expected not in self._control.used

    def _stored(self, key: Key) -> list[Json]:
        state = self._control.state
        return list(state.get("failure", key.name)) if state.has("failure", key.name) else []


def _reject_branch(failure: _Failure) -> NoReturn:
    raise StateError(
        f"An earlier run caught the error of the step {failure.key.name!r} ({failure.stored['type']}). It cannot be rebuilt "
        "completely, and this run handled it differently. Catch it inside the step, and return a value: "
        'if not job.step("card", try_to_charge): …'
    )


def _causes(error: BaseException) -> set[int]:
    """Omits `__context__`, which also links the failure of a fallback to the error that the fallback handles."""
    found, remaining = set(), [error]
    while remaining:
        if id(error := remaining.pop()) not in found:
            found.add(id(error))
            remaining += error.exceptions if isinstance(error, BaseExceptionGroup) else ()
            remaining += [] if error.__cause__ is None else [error.__cause__]
    return found
