"""Keeps the permanent error of one job from failing its whole batch."""

import inspect
from collections.abc import Callable, Sequence
from typing import Any

from .._batch_handler import BatchFunction
from .._errors import PermanentError
from .._invocation import Ending, await_ending, batch_entries, call_ending, unwrap
from .._outcomes import UNHANDLED, deciding_error, is_success
from .._running_job import RunningJob


def isolate_permanent_errors(function: BatchFunction, *, ordered: bool = False) -> BatchFunction:
    """Repeats a call that raises a permanent error for each job alone. Middleware wraps this, so it sees only final outcomes."""

    def call_alone(job: RunningJob) -> Any:
        job.raise_if_cancelled()
        return function((_RepeatedJob(job),))

    def must_stop(entries: list[object]) -> bool:
        if not ordered or not entries or is_success(last := entries[-1]):
            return False
        return not (isinstance(last, BaseException) and isinstance(deciding_error(last), PermanentError))

    async def finish_on_loop(call: "_Call", start: Callable[[], Any]) -> Any:
        if not call.discard_if_permanent(ending := await await_ending(start)):
            return unwrap(ending)
        entries: list[object] = []
        for job in call.jobs:
            entries += [UNHANDLED] if must_stop(entries) else batch_entries(await await_ending(call_alone, job), 1)
        return entries

    async def on_loop(jobs: Sequence[RunningJob]) -> Any:
        return await finish_on_loop(_Call(jobs), lambda: function(jobs))

    def in_thread(jobs: Sequence[RunningJob]) -> Any:
        call = _Call(jobs)
        ending = call_ending(function, jobs)
        if inspect.isawaitable(ending[0]):  # A decorator hid that the handler is a coroutine function.
            return finish_on_loop(call, lambda: ending[0])
        if not call.discard_if_permanent(ending):
            return unwrap(ending)
        entries: list[object] = []
        for job in jobs:
            entries += [UNHANDLED] if must_stop(entries) else batch_entries(call_ending(call_alone, job), 1)
        return entries

    return on_loop if inspect.iscoroutinefunction(function) else in_thread


class _RepeatedJob(RunningJob):
    """Shares a job's attributes. Tasks of the discarded call may still use the original, which adds to the discarded list."""

    __slots__ = ("_add_follow_up",)

    def __init__(self, job: RunningJob) -> None:
        self.__dict__ = job.__dict__
        self._add_follow_up = job._follow_ups.append


class _Call:
    def __init__(self, jobs: Sequence[RunningJob]) -> None:
        self.jobs = jobs
        self._earlier_follow_ups = [len(job._follow_ups) for job in jobs]

    def discard_if_permanent(self, ending: Ending) -> bool:
        if len(self.jobs) == 1 or ending[1] is None or not isinstance(deciding_error(ending[1]), PermanentError):
            return False
        for job, count in zip(self.jobs, self._earlier_follow_ups, strict=True):
            job._follow_ups = job._follow_ups[:count]
        return True
