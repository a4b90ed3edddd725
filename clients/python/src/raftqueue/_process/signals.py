"""Stops a worker on SIGTERM and SIGINT, without affecting the processes that its handlers fork."""

import asyncio
import math
import os
import signal
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any

# A signal to the process group arrives twice if a launcher such as `uv run` also forwards it.
_DUPLICATE_WITHIN_SECONDS = 0.5

_previous_handlers: dict[int, Any] = {}
_masks_during_fork: dict[int, Iterable[int]] = {}


def handle_signals(loop: asyncio.AbstractEventLoop, callback: Callable[[], None]) -> None:
    """Installs the handlers if this is the main thread."""
    if threading.current_thread() is not threading.main_thread():
        return
    received_at = -math.inf

    def on_signal() -> None:
        nonlocal received_at
        if time.monotonic() - received_at >= _DUPLICATE_WITHIN_SECONDS:
            received_at = time.monotonic()
            callback()

    for number in (signal.SIGTERM, signal.SIGINT):
        _previous_handlers[number] = signal.getsignal(number) or signal.SIG_DFL
        try:
            loop.add_signal_handler(number, on_signal)
        except NotImplementedError:  # Windows
            signal.signal(number, lambda *_: loop.call_soon_threadsafe(on_signal))


def restore_signals() -> None:
    while _previous_handlers and threading.current_thread() is threading.main_thread():
        signal.signal(*_previous_handlers.popitem())


# A forked child inherits the handlers, and the socket through which they notify the parent's event loop. A signal to the child,
# as from `multiprocessing.Pool.terminate`, would then stop the worker instead of the child. The signals are therefore blocked
# until the child has restored the previous handlers.
def _block_signals() -> None:
    if _previous_handlers:
        _masks_during_fork[threading.get_ident()] = signal.pthread_sigmask(signal.SIG_BLOCK, list(_previous_handlers))


def _unblock_signals() -> None:
    if (mask := _masks_during_fork.pop(threading.get_ident(), None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _reset_child() -> None:
    if _previous_handlers:
        signal.set_wakeup_fd(-1)
        restore_signals()
    _unblock_signals()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block_signals, after_in_parent=_unblock_signals, after_in_child=_reset_child)
