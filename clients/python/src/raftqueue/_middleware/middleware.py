"""The base class of middleware."""

from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING

from .outgoing_job import OutgoingJob

if TYPE_CHECKING:  # A producer does not load the worker's modules.
    from .._running_job import RunningJob


class Middleware:
    """Runs code around enqueues and handlers. Override either method, usually with `@contextlib.contextmanager`.

    The first middleware of a list is the outermost. One instance serves all threads and tasks, and must not block if the
    caller or the handler is asynchronous.
    """

    def enqueue(self, queue: str, jobs: Sequence[OutgoingJob]) -> AbstractContextManager[object]:
        """Returns a context manager that the caller's thread or task enters around one enqueue call.

        It can change the jobs on entry, and sees the call's exception, which it must not suppress. A worker's
        middleware is called for the jobs that its handlers create with the methods of `RunningJob`.
        """
        return nullcontext()

    def handle(self, job: "RunningJob") -> AbstractContextManager[object]:
        """Returns a context manager that the handler's thread or task enters around the handler.

        It sees the exception that ends the run. `JobSuspended` and `asyncio.CancelledError` are not instances of `Exception`,
        so `except Exception` catches only failures. If it suppresses a failure, the job succeeds without a result.

        For a batch handler, it is entered once for each job, with separate context variables, and sees that job's outcome.
        """
        return nullcontext()


def checked(middleware: Iterable[Middleware]) -> tuple[Middleware, ...]:
    chain = tuple(middleware)
    for each in chain:
        if not isinstance(each, Middleware):
            raise TypeError(f"Expected an instance of raftqueue.Middleware, but got {each!r}.")
    return chain
