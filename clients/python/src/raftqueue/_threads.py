"""Threads that never keep the interpreter from exiting."""

import asyncio
import contextvars
import os
import queue
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, TypeVar

_T = TypeVar("_T")


class DaemonExecutor(ThreadPoolExecutor):
    """A pool of daemon threads.

    The standard pool joins its threads at exit, and refuses work once the main thread has ended. This class derives from it
    only because an event loop accepts no other type as its default executor.
    """

    def __init__(self, max_threads: int = 32) -> None:
        super().__init__()
        self._calls: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
        self._idle: deque[None] = deque()  # One item per idle thread. A semaphore would take microseconds for each call.
        self._unstarted = threading.Semaphore(max_threads)

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()

        def call() -> None:
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(fn(*args, **kwargs))
                except BaseException as error:
                    future.set_exception(error)

        self.post(call)
        return future

    def post(self, call: Callable[[], None]) -> None:
        """Like `submit`, but without the cost of a future. The call must not raise an exception."""
        if not self._take_idle_thread() and self._unstarted.acquire(blocking=False):
            threading.Thread(target=self._work, name="raftqueue-pool", daemon=True).start()
        self._calls.put(call)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Ends each thread after its current call, without waiting for it."""
        self._calls.put(None)

    def _take_idle_thread(self) -> bool:
        try:
            self._idle.pop()
        except IndexError:
            return False
        return True

    def _work(self) -> None:
        while call := self._calls.get():
            call()
            del call
            self._idle.append(None)
        self._calls.put(None)


_lock = threading.Lock()
_loop: asyncio.AbstractEventLoop | None = None
_inherited_loops: list[asyncio.AbstractEventLoop | None] = []


def background_loop() -> asyncio.AbstractEventLoop:
    """Returns the event loop that all workers of this process share, and starts it on first use."""
    global _loop
    with _lock:
        if _loop is None:
            loop = asyncio.new_event_loop()
            loop.set_default_executor(DaemonExecutor())
            threading.Thread(target=loop.run_forever, name="raftqueue-client", daemon=True).start()
            _loop = loop
        return _loop


async def in_background(call: Coroutine[Any, Any, _T]) -> _T:
    """Runs a call on the background loop. If it is cancelled, waits until the call has ended and closed its connection."""
    loop = background_loop()
    tasks: list[asyncio.Task[_T]] = []
    ended: Future[None] = Future()

    def start() -> None:
        tasks.append(loop.create_task(call))
        tasks[0].add_done_callback(lambda _: ended.set_result(None))

    loop.call_soon_threadsafe(start, context=contextvars.Context())
    waiter = asyncio.wrap_future(ended)
    try:
        await asyncio.wait([waiter])
    finally:
        if not waiter.done():
            loop.call_soon_threadsafe(lambda: tasks[0].cancel())
            await asyncio.wait([waiter])
    return tasks[0].result()


def _reset_after_fork() -> None:
    # The child has no thread for the parent's loop. That loop must not be finalized either, because closing it would
    # unregister sockets from the selector that both processes share.
    global _lock, _loop
    _inherited_loops.append(_loop)
    _lock, _loop = threading.Lock(), None


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_reset_after_fork)
