"""Decides whether the error of a step is final, and keeps the final ones for later runs."""

import contextlib
import time

from .._error_text import describe, message_of
from .._errors import PermanentError, StepError
from .._logs import valid_text
from .._models import Json
from .._options import without_none
from .._outcomes import deciding_error, find_step_error
from .run_control import RunControl
from .scope import Call, Key, Scope
from .state import State

_MAX_MESSAGE_CHARACTERS = 1000
_MAX_STACK_BYTES = 2000
_MAX_NOTED_STACK_BYTES = 1200
_MAX_NOTED_MESSAGE_BYTES = 200


class Failures:
    """The caller holds the run's lock."""

    def __init__(self, control: RunControl) -> None:
        self._control = control
        self._delivered: dict[str, Scope] = {}  # The scope that received each failure.
        self._pending_at: dict[str, set[str]] = {}  # The steps that were pending when each failure was delivered.
        self._originals: dict[str, BaseException] = {}

    def final_error(self, call: Call, error: BaseException) -> BaseException | None:
        """Returns the error to store, or None if the step has to run again."""
        if (inner := find_step_error(error)) is not None:
            return inner
        classes: tuple[type[BaseException], ...] = (PermanentError, *call.policy.final_errors)
        error = deciding_error(error, classes)
        job, state = self._control.run.job, self._control.state
        # A sibling's final error does not count here, so that all steps that fail together in the last attempt are final.
        has_progressed = state.has_progressed if call.body.keys else call.follows_progress or state.has_new_work
        is_last = self._control.has_fatal_error or (job.failures + 1 >= job.max_attempts and not has_progressed)
        is_exhausted = call.policy.attempts is not None and self._attempts(call) >= call.policy.attempts
        return error if issubclass(type(error), classes) or is_exhausted or is_last or job.max_attempts == 1 else None

    def add(self, call: Call, error: BaseException) -> str:
        """Records a final error, and returns its text for the job's log."""
        name, record = call.key.name, _record_of(error)
        if any(name in pending and self._is_continued(failed) for failed, pending in self._pending_at.items()):
            record["continued"] = True  # The handler may already have compensated for this step too.
        self._control.state = self._control.state.with_entry("failure", name, record)
        inner = find_step_error(error)
        self._originals[name] = error if inner is None else self._originals.get(inner.step, error)
        return f"{summary_of(error)}\n{describe(self._originals[name], max_bytes=_MAX_STACK_BYTES, with_stack=True)}"

    def count_attempt(self, call: Call) -> None:
        if call.policy.attempts is not None:
            self._control.state = self._control.state.with_entry("attempt", call.key.name, self._attempts(call))

    def deliver(self, call: Call, record: Json) -> StepError:
        name, enclosing = call.key.name, set(call.scope.lineage())
        self._pending_at[name] = {key.name for key, other in self._control.calls.items() if other.body not in enclosing}
        self._delivered[name] = call.scope
        call.scope.failed_at = time.monotonic()
        call.scope.running_at_failure = [other for other in call.scope.calls.values() if not other.is_replayed]
        return StepError(name, record["type"], record["message"], record.get("details"))

    def continued_state(self) -> State:
        """Returns the state in which the handler has acted on every error that it has received."""
        state = self._control.state
        self._delivered = {name: scope for name, scope in self._delivered.items() if state.has("failure", name)}
        for name in set(self._delivered).union(*(self._pending_at[name] for name in self._delivered)):
            if state.has("failure", name) and not self._is_continued(name):
                state = state.with_entry("failure", name, state.get("failure", name) | {"continued": True})
        return state

    def mark_continued(self, key: Key) -> None:
        if (state := self.continued_state()) is not self._control.state:
            self._control.state, self._control.decided_sequence = state, state.sequence
        self._control.state = self.with_call(state, key)

    def with_call(self, state: State, key: Key) -> State:
        """Numbers a call above the failed steps whose errors its caller has received, for a retry from one of them."""
        after, scopes = state.members.get("after", {}), set(self._control.scope.lineage())
        number = max((after.get(f"step:{name}", 0) + 1 for name, scope in self._delivered.items() if scope in scopes), default=0)
        return state.with_entry("call", str(key), number) if number > after.get(str(key), 0) else state

    def prepare_for_retry(self) -> None:
        """Lets an operator's retry of the dead job run the failed steps again, unless the handler has acted on their errors."""
        state = self._control.state
        unhandled = {name for name in state.members.get("failures", ()) if not self._is_continued(name)}
        state = state.without(unhandled, "failure", "order", "hold")
        self._control.state = state.without(state.members.get("attempts", ()), "attempt")

    def note_for(self, error: BaseException, *, is_dead: bool) -> str:
        """Explains the error with which the attempt fails."""
        control = self._control
        if control.failure or (control.failed_step and is_dead):
            return ""
        if control.failed_step:
            return (
                f"The step {control.failed_step.name!r} failed and will be retried. Steps in except and finally blocks run only "
                "once its error is final: raise PermanentError, or pass attempts or final_errors to job.with_step_options."
            )
        if (final := find_step_error(error)) is not None:
            return self._final_note(final)
        if not is_dead and (kept := [name for name in self._delivered if control.state.has("failure", name)]):
            return (
                f"The step {kept[-1]!r} has failed permanently, so retries get the same StepError. "
                "To end the job, raise that again, or pass it as the cause with `raise … from error`."
            )
        return ""

    def _final_note(self, error: StepError) -> str:
        original = self._originals.get(error.step)
        inner = [name for name, each in self._originals.items() if each is original]
        note = (
            f"The step {error.step!r} failed permanently ({error.type}: {valid_text(error.message, _MAX_NOTED_MESSAGE_BYTES)}). "
            f"The handler receives StepError rather than {error.type}. "
        )
        if any(map(self._is_continued, [error.step, *inner])):
            note += "It has acted on the error, so a retry gets it again. If it has compensated, enqueue a new job. "
            note += "Otherwise, use 'raftqueue job retry ID --from-step NAME'."
        else:
            note += "A retry of the job runs the step again."
        return note if original is None else f"{note}\n{describe(original, max_bytes=_MAX_NOTED_STACK_BYTES, with_stack=True)}"

    def _is_continued(self, name: str) -> bool:
        return bool(self._control.state.members.get("failures", {}).get(name, {}).get("continued"))

    def _attempts(self, call: Call) -> int:
        """Includes the attempt that has just failed."""
        return int(self._control.state.members.get("attempts", {}).get(call.key.name, 0)) + 1


def summary_of(error: BaseException) -> str:
    return "{type}: {message}".format_map(_record_of(error))


def _record_of(error: BaseException) -> Json:
    if (inner := find_step_error(error)) is not None:
        return without_none({"type": inner.type, "message": inner.message, "details": inner.details})
    message = message_of(error).encode(errors="backslashreplace").decode()[:_MAX_MESSAGE_CHARACTERS]
    details = None
    with contextlib.suppress(BaseException):  # A broken exception is stored with its type and message.
        details = error.details if isinstance(error, PermanentError) else None
    return without_none({"type": type(error).__name__, "message": message, "details": details})
