"""What the blocking and the asynchronous form of a step record when it is called, when it ends, and when it returns."""

import asyncio
import contextvars
import inspect
import logging
import time
from typing import Any, NoReturn

from .._error_text import log_error
from .._invocation import Ending
from .._outcomes import Reschedule, Snooze
from .._tasks.conversion import Convert, MismatchError
from .failures import Failures, summary_of
from .gate import after_reaction
from .holds import read_hold, record_holds
from .names import Names
from .run_control import FailedStep, RunControl
from .scope import Call, Key, Scope
from .step_options import StepPolicy
from .step_result import StepResult
from .suspension import Suspension


class StepCalls:
    """Thread-safe. The methods that record an ending are called inside the step's body."""

    def __init__(self, control: RunControl, names: Names, failures: Failures, suspension: Suspension) -> None:
        self._control, self._names, self._failures, self._suspension = control, names, failures, suspension

    def begin(self, name: str, result: StepResult, policy: StepPolicy, *, is_async: bool, is_detached: bool = False) -> Call:
        """Returns a pending call, which the caller must pass to `remove`."""
        control, key = self._control, Key("step", name)
        with control.transaction():
            self._suspension.require_sequential(key)
            scope, state = self._names.claim(key), control.state
            call = Call(key, scope, Scope(key, scope), result, policy, is_async, scope.tick(), scope.call_count)
            if is_async:
                read_hold(control, call)
            if state.has(*key) or state.has("failure", name):
                call.is_replayed = True
                call.read_outcome(state)
                self._names.skip(key)
            else:
                scope.require_no_cancellation()
                # A shutdown refuses the step, but it may act on the winner of a race, which the next run must keep.
                if control.run.is_stopping:
                    record_holds(control, scope)
                control.suspend_if_stopping()
                self._failures.mark_continued(key)
                call.follows_progress = state.has_progressed
                call.predecessors = [  # A blocking step cannot wait for a task of its own thread.
                    other
                    for other in scope.running_at_failure
                    if not other.ended.done() and (is_async or other.thread_id != call.thread_id)
                ]
                record_holds(control, scope, is_detached=is_detached)
            enclosing = set(scope.lineage())
            for other in control.calls.values() if is_async else ():
                if other.is_async and other.body not in enclosing:
                    other.has_overlapped = call.has_overlapped = True
                    # An outcome that is still being stored has needed no rank until now.
                    if not (other.rank or other.is_replayed) and (state.has(*other.key) or state.has("failure", other.key.name)):
                        self._add_rank(other)
                        control.decided_sequence = control.state.sequence
            control.calls[key] = scope.calls[key] = call
            return call

    def remove(self, call: Call) -> None:
        control = self._control
        with control.lock:
            del control.calls[call.key], call.scope.calls[call.key]
            call.ended.set_result(None)
            if control.on_idle and not control.calls and not (loop := control.run.loop).is_closed():
                loop.call_soon_threadsafe(after_reaction, loop, control.on_idle, context=contextvars.Context())

    def deliver(self, call: Call) -> Any:
        if call.failure is None:
            return self._convert(call, call.result.load, call.value)
        with self._control.lock:
            call.scope.unstarted.clear()  # The error may keep correct code from reaching their `await`.
            raise self._failures.deliver(call, call.failure)

    def end_body(self, call: Call) -> list[Call]:
        """Returns the inner steps for which the step must wait, because a replay of its outcome skips them."""
        body = call.body
        with self._control.transaction():
            body.stop_timeout()
            inner = list(body.calls.values())
            body.has_ended = bool(inner)
            if body.is_cancelled:
                for each in inner:
                    each.cancel()
            return inner

    def record(self, call: Call, ending: Ending) -> BaseException | None:
        """Adds a result or a final error to the state. Returns any other error, which the caller passes to `fail_attempt`."""
        control, (value, error) = self._control, ending
        self._raise_if_interrupted(call, error)
        if call.body.is_timed_out:
            error = TimeoutError(f"The step {call.key.name!r} exceeded its timeout of {call.policy.timeout_seconds:g} s.")
            error.__context__ = ending[1]
        if error is None:
            if isinstance(value, Snooze | Reschedule):
                control.reject(f"The step {call.key.name!r} returned a {type(value).__name__}. Return it from the handler.")
            if inspect.iscoroutine(value):
                value.close()
                control.reject(f"The step {call.key.name!r} returned a coroutine. Await it, and call the step with step_async.")
            value = self._convert(call, call.result.dump, value)
            with control.transaction():
                call.body.unstarted.require_none(f"the step {call.key.name!r} returned")
                control.state = control.state.with_entry("step", call.key.name, value)
                self._finish(call, has_succeeded=True)
                self._log(call, "succeeded")
            return None
        if issubclass(type(error), asyncio.CancelledError):
            raise error
        with control.transaction():
            if (final := self._failures.final_error(call, error)) is None:
                return error
            text = self._failures.add(call, final)
            self._finish(call, has_succeeded=False)
            self._log(call, "failed permanently", f": {text}")
        control.warn(f"The step {call.key.quoted} failed permanently: {text}")  # The handler may never await this step.
        return None

    def fail_attempt(self, call: Call, error: BaseException) -> NoReturn:
        control = self._control
        with control.transaction():
            self._failures.count_attempt(call)
            self._log(call, "failed", f": {summary_of(error)}")
            has_handler_failed = control.root.has_ended and not (control.is_suspended or control.allows_inner_steps)
            if control.failed_step or has_handler_failed:
                self._warn(call, error)
            else:
                control.failed_step = FailedStep(call.key.name, error)
                control.shield_steps()
            control.unwind()

    def _raise_if_interrupted(self, call: Call, error: BaseException | None) -> None:
        """A body may end early because it saw `job.cancelled` or caught the error that ends the run."""
        control = self._control
        if error is control.failure and error is not None:
            control.interrupt(error)
        is_cancelled = control.run.is_cancelled or call.body.is_abandoned or call.scope.is_cancelled
        if is_cancelled or call.body.is_interrupted or (error is not None and control.failure):
            if error is not None and issubclass(type(error), Exception):
                self._warn(call, error)
            if is_cancelled:
                raise asyncio.CancelledError
            control.unwind()

    def _finish(self, call: Call, *, has_succeeded: bool) -> None:
        control, name = self._control, call.key.name
        # An operator's retry may run a failed body again, which must then receive the errors that it has acted on.
        self._names.contain(call.key, list(map(str, call.body.keys)), is_finished=has_succeeded)
        control.state = control.state.without([name], "attempt")
        if call.has_overlapped:
            self._add_rank(call)
        call.read_outcome(control.state)

    def _add_rank(self, call: Call) -> None:
        state = self._control.state
        call.rank = max(state.members.get("order", {}).values(), default=0) + 1
        self._control.state = state.with_entry("order", call.key.name, call.rank)

    def _convert(self, call: Call, convert: Convert, value: object) -> Any:
        try:
            return convert(value)
        except (MismatchError, RecursionError) as error:
            message = f"The result of the step {call.key.name!r} does not match its function's return annotation: {error}"
        self._control.reject(message)

    def _log(self, call: Call, verb: str, suffix: str = "") -> None:
        self._control.log(call.key, f"{verb} after {round((time.monotonic() - call.started_at) * 1000)} ms{suffix}")

    def _warn(self, call: Call, error: BaseException) -> None:
        message = "The step %r of job %s failed when its outcome was no longer needed."
        log_error(logging.WARNING, error, message, call.key.name, self._control.run.job.id)
