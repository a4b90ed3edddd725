"""Lets the exception of an application's signal handler pass through a blocking call.

Such an exception appears inside a socket operation, and its class may be that of a network error, such as `TimeoutError`.
"""

import inspect
import itertools
import signal
import traceback


class Interruption(BaseException):
    """Carries a signal handler's exception past the `except` clauses of `http.client` and of this package."""

    def __init__(self, error: BaseException) -> None:
        self.error = error


def escalate_interruption(error: BaseException) -> None:
    """Raises `Interruption` if a signal handler has raised this error."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    if len(frames) < 2 or not isinstance(error, Exception):
        return
    installed = {getattr(signal.getsignal(number), "__code__", None) for number in signal.valid_signals()}
    for interrupted, frame in itertools.pairwise(frames):
        # A handler may be any callable, and may have uninstalled itself, but it receives the frame that it interrupts.
        names, rest, _, values = inspect.getargvalues(frame)
        arguments = [*map(values.get, names), *(values.get(rest) or () if rest else ())]
        if frame.f_code in installed or any(argument is interrupted for argument in arguments):
            raise Interruption(error)
