"""The worker: its settings, its handlers, and its startup and shutdown."""

import asyncio
import contextlib
import itertools
import logging
import math
import os
import socket
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, TypeVar

from ._aio.transport import BackgroundTransport
from ._batch_handler import BatchFunction, BatchHandler
from ._dispatcher import Dispatcher, Handlers
from ._errors import AccessDeniedError, OutcomeUnknownError, RaftQueueError
from ._invocation import Invoker
from ._job_run import Handler
from ._leasing.lease_loop import LeaseLoop
from ._logs import LogCapture, log_to_standard_error, logger
from ._middleware.handling import allow_stopping, wrap_batch_function, wrap_handler
from ._middleware.isolation import isolate_permanent_errors
from ._middleware.middleware import Middleware, checked
from ._options import Duration, milliseconds, seconds, without_none
from ._process.green_threads import patching_error
from ._process.importing import refuse_during_import
from ._process.signals import handle_signals, restore_signals
from ._process.watchdog import Watchdog
from ._running_job import RunningJob
from ._state import WorkerState
from ._tasks.task import Task
from ._threads import DaemonExecutor
from ._transport import Cluster

_H = TypeVar("_H", bound=Handler)
_B = TypeVar("_B", bound=BatchFunction)

_DEFAULT_CONCURRENCY = 10
_SHUTDOWN_TIMEOUT_SECONDS = 10.0
"""How long a stopping worker tries to release jobs and report outcomes if the cluster does not respond."""

_LEFTOVER_SECONDS = 1.0
"""How long the tasks that outlive the worker have to react to their cancellation."""


class Worker:
    """Leases jobs and runs their handlers. A worker can be run once.

    Args:
        queues: A queue, a list of queues in strict order of priority, or a mapping from queues to their weights. The
            default is the queues of `tasks`, with equal weights.
        tasks: The tasks to run. If `queues` is given, each task runs in all of them, except where another task has declared
            that queue and the same type.
        servers, token, ca_file: As for `AsyncClient`.
        concurrency: The maximum number of jobs that run at the same time. The default is 10, or the total `max_size` of
            the batch handlers if that is more.
        max_prefetch: The maximum number of leased jobs that wait for a slot, or 0 for none. The worker holds only as many as
            it expects to start within about 50 milliseconds. If it crashes, they lose an attempt.
        pull_ahead: If no job is due, the worker runs scheduled jobs up to this much early.
        lease: How long a job stays leased if this worker crashes. The default is the queue's setting.
        grace_period: How long running jobs may continue after the worker is asked to stop.
        name: Identifies the worker in a job's attempts. The default is the host name and the process id.
        job_log_level: The lowest level at which a handler's `logging` records are copied to its job's log, or None for none.
            The levels of the application's loggers apply first.
        middleware: Runs around each handler, and around each job that a handler creates with the methods of `RunningJob`.
    """

    def __init__(
        self,
        queues: str | Sequence[str] | Mapping[str, int] | None = None,
        *,
        tasks: Iterable[Task[..., Any, Any]] = (),
        servers: str | Sequence[str] | None = None,
        token: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        concurrency: int | None = None,
        max_prefetch: int = 200,
        pull_ahead: Duration | None = None,
        lease: Duration | None = None,
        grace_period: Duration = 25,
        name: str | None = None,
        job_log_level: int | None = logging.INFO,
        middleware: Sequence[Middleware] = (),
    ) -> None:
        tasks = list(tasks)
        if others := [task for task in tasks if not isinstance(task, Task)]:
            raise TypeError(f"{others[0]!r} is not a task. Decorate it with @raftqueue.task.")
        has_chosen_queues = queues is not None
        if queues is None:
            equal_weights = {task.queue: 1 for task in tasks}
            queues = equal_weights if len(equal_weights) > 1 else list(equal_weights)
        if not queues or (concurrency is not None and concurrency < 1) or seconds(grace_period) < 0:
            raise ValueError("A worker needs a queue, a concurrency of at least 1, and a grace period that is not negative.")
        if not isinstance(max_prefetch, int) or max_prefetch < 0:
            raise ValueError("max_prefetch must be an integer that is not negative.")
        if pull_ahead is not None and not 0 <= seconds(pull_ahead) < math.inf:
            raise ValueError("pull_ahead must be a finite duration that is not negative.")
        self._queues = [queues] if isinstance(queues, str) else list(queues)
        weights = [{"name": queue, "weight": queues[queue]} for queue in queues] if isinstance(queues, Mapping) else None
        durations = {"leaseMs": milliseconds(lease), "pullAheadMs": milliseconds(pull_ahead)}
        self._request = without_none({"queues": weights or self._queues, "worker": name, **durations})
        self._cluster = Cluster(servers, token, ca_file)
        self._chosen_concurrency = concurrency
        self._max_prefetch = 0 if weights else max_prefetch  # The cluster does not prefetch from weighted queues.
        self._grace_seconds = seconds(grace_period)
        self._capture = None if job_log_level is None else LogCapture(job_log_level)
        self._middleware = checked(middleware)
        self._handlers: Handlers = {queue: {} for queue in self._queues}
        self._ordered: set[tuple[str, str | None]] = set()  # The queues and types of the ordered batch handlers.
        self._ordered_size = 0
        self._batch_handlers: list[BatchHandler] = []
        self._loop: asyncio.AbstractEventLoop | None = None
        self._state = WorkerState()
        self._watchdog: Watchdog | None = None
        self._was_signalled = False
        declared = {(task.queue, task.type) for task in tasks}
        for task in tasks:
            for queue in self._handlers:
                if queue == task.queue or (has_chosen_queues and (queue, task.type) not in declared):
                    self.handler(task.type, queue=queue)(task._handler())

    def handler(self, job_type: str | None = None, *, queue: str | None = None) -> Callable[[_H], _H]:
        """Returns a decorator that registers a function for the jobs of a type, in one queue or in all of the worker's.

        The function receives a `RunningJob`. An `async def` function runs on the event loop, and any other in a thread. It
        returns the job's result, a `Snooze` or a `Reschedule`, and fails the attempt by raising an exception.

        A job without a type goes to the handler without a type, or else to its queue's only handler. The handler for
        the type `*` receives all jobs that no other handler takes.
        """
        queues = self._queues_for(job_type, queue)

        def register(function: _H) -> _H:
            _refuse_task(function)
            if self._ordered and self._loop is not None:
                raise RuntimeError("A worker with an ordered batch handler needs all its handlers before it runs.")
            self._register(queues, job_type, wrap_handler(function, self._middleware))
            return function

        return register

    def batch_handler(
        self,
        job_type: str | None = None,
        *,
        queue: str | None = None,
        max_size: int = 100,
        max_wait: Duration = 1,
        ordered: bool = False,
    ) -> Callable[[_B], _B]:
        """Like `handler`, but the function receives a sequence of jobs.

        It is called when `max_size` jobs are ready, `max_wait` after the first of them was, or when the worker stops. It
        returns None if all jobs succeeded, or a list with one entry for each job: an exception fails that job, and anything
        else is treated as a handler's return value. If it raises an exception, all jobs of the call fail. After a
        `PermanentError`, however, it is called again for each job alone.

        With `ordered`, each call receives consecutive jobs of one group, in order and without waiting for more. The function
        must stop at the first job that fails, and return the entries up to its exception. The remaining jobs are released.
        Jobs without a group are batched as usual.
        """
        queues = self._queues_for(job_type, queue)
        if not isinstance(max_size, int) or max_size < 1 or not 0 <= seconds(max_wait) < math.inf:
            raise ValueError("max_size must be an integer of at least 1, and max_wait a finite duration that is not negative.")
        if self._chosen_concurrency is not None and self._chosen_concurrency < max_size:
            raise ValueError(f"Each job of a batch occupies a slot, so the concurrency must be at least max_size ({max_size}).")

        if ordered and self._request.get("pullAheadMs"):
            raise ValueError("pull_ahead cannot be combined with an ordered batch handler.")

        def register(function: _B) -> _B:
            _refuse_task(function)
            if self._loop is not None:
                raise RuntimeError("A batch handler must be registered before the worker runs.")
            stoppable: BatchFunction = function
            if ordered:
                stoppable = allow_stopping(function)
            wrapped = wrap_batch_function(isolate_permanent_errors(stoppable, ordered=ordered), self._middleware)
            batches = BatchHandler(wrapped, max_size, seconds(max_wait))
            self._register(queues, job_type, batches.handle)
            self._batch_handlers.append(batches)
            self._ordered |= {(queue, job_type) for queue in queues if ordered}
            self._ordered_size = max(self._ordered_size, max_size if ordered else 0)
            return function

        return register

    def run(self) -> None:
        """Processes jobs until `stop` is called or the process receives SIGTERM or SIGINT.

        A second signal ends the grace period. If logging is not configured, warnings and the worker's own messages go to
        standard error.

        Raises:
            AccessDeniedError: The token was revoked, or lacks the `work` role or one of the queues.
            RequestFailedError: The cluster rejected the worker's settings. Outages are retried indefinitely instead.
            RuntimeError: A queue has no handler, gevent or eventlet has patched the process, or the call has no `__main__`
                guard and its module is being imported by multiprocessing or the worker command.
        """
        log_to_standard_error()
        # asyncio.run() would wait indefinitely for a handler that ignores its cancellation.
        loop = asyncio.new_event_loop()
        loop.set_default_executor(DaemonExecutor(max(32, self._concurrency)))
        try:
            handle_signals(loop, self._on_signal)
            loop.run_until_complete(self.run_async())
        finally:
            if leftovers := asyncio.all_tasks(loop):
                for task in leftovers:
                    task.cancel()
                loop.run_until_complete(asyncio.wait(leftovers, timeout=_LEFTOVER_SECONDS))
            loop.close()
            restore_signals()

    async def run_async(self) -> None:
        """Like `run`, but on the current event loop, and without handling signals or configuring logging.

        Cancelling the call stops the worker without a grace period. Running jobs are still released.
        """
        refuse_during_import()
        if error := patching_error():
            raise error
        if self._loop is not None:
            raise RuntimeError("A worker can be run only once.")
        if unhandled := [queue for queue, handlers in self._handlers.items() if not handlers]:
            raise RuntimeError(f"No handler is registered for the queue {unhandled[0]!r}.")
        self._loop = asyncio.get_running_loop()
        serving = asyncio.create_task(self._serve())
        try:
            await asyncio.shield(serving)
        except asyncio.CancelledError:
            self._state.end_grace_period()
            await serving
            raise

    def stop(self) -> None:
        """Starts a graceful shutdown and returns immediately. It can be called from any thread."""
        self._state.stopping = True
        if loop := self._loop:
            with contextlib.suppress(RuntimeError):  # The loop is closed if the worker has already stopped.
                loop.call_soon_threadsafe(self._state.notify)
                loop.call_soon_threadsafe(loop.call_later, self._grace_seconds, self._state.end_grace_period)

    @property
    def stuck_jobs(self) -> Sequence[RunningJob]:
        """The jobs that still run 5 seconds after their cancellation or a step's timeout. Any thread can read it."""
        return self._state.stuck_jobs

    @property
    def _concurrency(self) -> int:
        return self._chosen_concurrency or max(_DEFAULT_CONCURRENCY, sum(batches.max_size for batches in self._batch_handlers))

    def _queues_for(self, job_type: object, queue: str | None) -> list[str]:
        if callable(job_type):
            raise TypeError('Call the decorator with the job type: @worker.handler("type")')
        if queue is not None and queue not in self._handlers:
            raise ValueError(f"{queue!r} is not one of the worker's queues.")
        return list(self._handlers) if queue is None else [queue]

    def _register(self, queues: list[str], job_type: str | None, handler: Handler) -> None:
        for name in queues:
            if job_type in self._handlers[name]:
                raise ValueError(f"The queue {name!r} already has a handler for the type {job_type!r}.")
            self._handlers[name][job_type] = handler

    def _on_signal(self) -> None:
        # A supervisor may have called `stop` because of the same Ctrl-C, so only the signals are counted.
        if self._was_signalled:
            self._state.end_grace_period()
        else:
            self._was_signalled = True
            logger.info("Stopping. Running jobs have %g seconds to finish.", self._grace_seconds)
            self.stop()

    def _ordered_types(self) -> list[str]:
        """Returns the types that may be leased in sequences, from any queue. An ordinary handler must never receive one."""
        if all((queue, each) in self._ordered for queue, handlers in self._handlers.items() for each in handlers):
            return ["*"]
        types = sorted({each or "*" for _, each in self._ordered})
        for (queue, handlers), each in itertools.product(self._handlers.items(), types):
            if each == "*" or ((queue, each) not in self._ordered and (each in handlers or "*" in handlers)):
                raise ValueError("Beside other handlers, an ordered batch handler needs a job type that none of them receives.")
        return types

    async def _serve(self) -> None:
        state, concurrency = self._state, self._concurrency
        request = self._request
        if self._ordered:
            request = request | {"orderedBatchTypes": self._ordered_types(), "orderedBatchSize": self._ordered_size}
        transport = BackgroundTransport(self._cluster, timeout_seconds=None, retry_seconds=0)
        invoker = Invoker(concurrency)
        dispatcher = Dispatcher(
            transport, invoker, state, self._watchdog, self._handlers, self._capture, concurrency, self._max_prefetch
        )
        leases = LeaseLoop(dispatcher, state, {"worker": f"{socket.gethostname()}-{os.getpid()}", **request})
        for batches in self._batch_handlers:
            batches.start(invoker, self._batch_handlers, concurrency)
        if self._capture:
            self._capture.install()
        logger.info("Processing %s with concurrency %d.", ", ".join(self._queues), concurrency)
        if self._watchdog:
            self._watchdog.beat()
        leasing = asyncio.create_task(leases.run())
        leasing.add_done_callback(lambda _: state.record_error(None if leasing.cancelled() else leasing.exception()))
        try:
            await state.until(lambda: not state.is_leasing)
            dispatcher.stop()
            for batches in self._batch_handlers:
                batches.stop()
            draining = state.until(lambda: state.grace_is_over or dispatcher.is_drained)
            await asyncio.gather(self._stop_leasing(leases, leasing), draining)
            await dispatcher.abort(_SHUTDOWN_TIMEOUT_SECONDS)
        finally:
            if self._capture:
                self._capture.uninstall()
            invoker.threads.shutdown()
            await dispatcher.api.aclose()
        if isinstance(error := state.error, OutcomeUnknownError) and error.status in (401, 403):
            raise AccessDeniedError(str(error), code=error.code, status=error.status) from error
        if error:
            raise error

    async def _stop_leasing(self, leases: LeaseLoop, leasing: asyncio.Task[None]) -> None:
        """Ends the lease request in flight, and releases what it was granted."""
        if leases.can_interrupt:
            leasing.cancel()
        try:
            async with asyncio.timeout(_SHUTDOWN_TIMEOUT_SECONDS):
                await asyncio.wait([leasing])
                if self._state.error is None:
                    await leases.recover()
        except (RaftQueueError, TimeoutError) as error:
            leasing.cancel()
            logger.warning("If the last lease request was granted jobs, they return when their leases expire: %r", error)


def _refuse_task(function: object) -> None:
    if isinstance(function, Task):  # It would receive the job as its first argument.
        raise TypeError(f"{function!r} is a task, and not a handler. Pass it to the worker: Worker(tasks=[…]).")
