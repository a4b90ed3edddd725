"""The worker: handlers by job type, and the loop that leases jobs for them."""

import asyncio
import contextlib
import contextvars
import logging
import os
import socket
from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

from ._errors import AccessDeniedError, OutcomeUnknownError, RaftQueueError, is_rejection
from ._job_run import CLEANUP_SECONDS, Handler, JobRun, release_delay_ms
from ._leases import Lease, LeaseApi
from ._logs import LogCapture, logger
from ._models import Json
from ._options import Duration, milliseconds, seconds, without_none
from ._signals import handle_signals, restore_signals
from ._threads import DaemonExecutor
from ._transport import DEFAULT_TIMEOUT_SECONDS, BackgroundTransport, Cluster, backoff_seconds

_H = TypeVar("_H", bound=Handler)

_SHUTDOWN_TIMEOUT_SECONDS = 10.0
"""How long a stopping worker tries to release jobs and report outcomes if the cluster does not respond."""


class Worker:
    """Leases jobs and runs their handlers. A worker can be run once.

    Args:
        queues: A queue, a list of queues in strict order of priority, or a mapping from queues to their weights.
        servers, token, ca_file: As for `AsyncClient`.
        concurrency: The maximum number of jobs that run at the same time.
        lease: How long a job stays leased if this worker crashes. The default is the queue's setting.
        grace_period: How long running jobs may continue after the worker is asked to stop.
        name: Identifies the worker in a job's attempts. The default is the host name and the process id.
        job_log_level: The lowest level at which a handler's `logging` records are copied to its job's log, or None for none.
    """

    def __init__(
        self,
        queues: str | Sequence[str] | Mapping[str, int],
        *,
        servers: str | Sequence[str] | None = None,
        token: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        concurrency: int = 10,
        lease: Duration | None = None,
        grace_period: Duration = 25,
        name: str | None = None,
        job_log_level: int | None = logging.INFO,
    ) -> None:
        if not queues or concurrency < 1 or seconds(grace_period) < 0:
            raise ValueError("A worker needs a queue, a concurrency of at least 1, and a grace period that is not negative.")
        self._queues = [queues] if isinstance(queues, str) else list(queues)
        weights = [{"name": queue, "weight": queues[queue]} for queue in queues] if isinstance(queues, Mapping) else None
        self._request = without_none({"queues": weights or self._queues, "leaseMs": milliseconds(lease), "worker": name})
        self._cluster = Cluster(servers, token, ca_file)
        self._concurrency = concurrency
        self._grace_seconds = seconds(grace_period)
        self._capture = None if job_log_level is None else LogCapture(job_log_level)
        self._handlers: dict[str, dict[str | None, Handler]] = {queue: {} for queue in self._queues}
        self._unknown_types: set[tuple[str, str | None]] = set()
        self._threads = DaemonExecutor(concurrency)
        self._runs: dict[asyncio.Task[None], JobRun] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._changed = asyncio.Event()
        self._stopping = False
        self._grace_is_over = False
        self._error: BaseException | None = None

    def handler(self, job_type: str | None = None, *, queue: str | None = None) -> Callable[[_H], _H]:
        """Returns a decorator that registers a function for the jobs of a type, in one queue or in all of the worker's.

        The function receives a `RunningJob`. An `async def` function runs on the event loop, and any other in a thread. It
        returns the job's result or a `Reschedule`, and fails the attempt by raising an exception.

        A job without a type goes to the handler without a type, or else to its queue's only handler.
        """
        if callable(job_type):
            raise TypeError('Call the decorator with the job type: @worker.handler("type")')
        if queue is not None and queue not in self._handlers:
            raise ValueError(f"{queue!r} is not one of the worker's queues.")

        def register(function: _H) -> _H:
            for name in self._handlers if queue is None else [queue]:
                if job_type in self._handlers[name]:
                    raise ValueError(f"The queue {name!r} already has a handler for the type {job_type!r}.")
                self._handlers[name][job_type] = function
            return function

        return register

    def run(self) -> None:
        """Processes jobs until `stop` is called or the process receives SIGTERM or SIGINT.

        A second signal ends the grace period. If logging is not configured, records from `INFO` up go to standard error.

        Raises:
            AccessDeniedError: The token was revoked, or lacks the `work` role or one of the queues.
            RequestFailedError: The cluster rejected the worker's settings. Outages are retried indefinitely instead.
        """
        logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(name)s: %(message)s")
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
                loop.run_until_complete(asyncio.wait(leftovers, timeout=CLEANUP_SECONDS))
            loop.close()
            restore_signals()

    async def run_async(self) -> None:
        """Like `run`, but on the current event loop, and without handling signals or configuring logging.

        Cancelling the call stops the worker without a grace period. Running jobs are still released.
        """
        if self._loop is not None:
            raise RuntimeError("A worker can be run only once.")
        if unhandled := [queue for queue, handlers in self._handlers.items() if not handlers]:
            raise RuntimeError(f"No handler is registered for the queue {unhandled[0]!r}.")
        self._loop = asyncio.get_running_loop()
        serving = asyncio.create_task(self._serve())
        try:
            await asyncio.shield(serving)
        except asyncio.CancelledError:
            self._end_grace_period()
            await serving
            raise

    def stop(self) -> None:
        """Starts a graceful shutdown and returns immediately. It can be called from any thread."""
        self._stopping = True
        if loop := self._loop:
            with contextlib.suppress(RuntimeError):  # The loop is closed if the worker has already stopped.
                loop.call_soon_threadsafe(self._changed.set)
                loop.call_soon_threadsafe(loop.call_later, self._grace_seconds, self._end_grace_period)

    def _on_signal(self) -> None:
        if self._stopping:
            self._end_grace_period()
        else:
            logger.info("Stopping. Running jobs have %g seconds to finish.", self._grace_seconds)
            self.stop()

    def _end_grace_period(self) -> None:
        self._stopping = self._grace_is_over = True
        self._changed.set()

    @property
    def _is_leasing(self) -> bool:
        return not self._stopping and self._error is None

    async def _until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            self._changed.clear()
            await self._changed.wait()

    async def _serve(self) -> None:
        transport = BackgroundTransport(self._cluster, timeout_seconds=DEFAULT_TIMEOUT_SECONDS, retry_seconds=0)
        api = LeaseApi(transport, {"worker": f"{socket.gethostname()}-{os.getpid()}", **self._request})
        if self._capture:
            logging.getLogger().addHandler(self._capture)
        logger.info("Processing %s with concurrency %d.", ", ".join(self._queues), self._concurrency)
        leasing = asyncio.create_task(self._lease_jobs(api))
        leasing.add_done_callback(self._on_task_done)
        try:
            await self._until(lambda: not self._is_leasing)
            await asyncio.gather(self._stop_leasing(api, leasing), self._until(self._is_drained))
            await self._abort_runs()
        finally:
            if self._capture:
                logging.getLogger().removeHandler(self._capture)
            self._threads.shutdown()
            await api.aclose()
        if isinstance(error := self._error, OutcomeUnknownError) and error.status in (401, 403):
            raise AccessDeniedError(str(error), code=error.code, status=error.status) from error
        if error:
            raise error

    async def _lease_jobs(self, api: LeaseApi) -> None:
        failures = 0
        while True:
            await self._until(lambda: len(self._runs) < self._concurrency or not self._is_leasing)
            if not self._is_leasing:
                return
            try:
                self._start(api, await api.lease(self._concurrency - len(self._runs)))
                failures = 0
            except RaftQueueError as error:
                if is_rejection(error):
                    raise
                api.warn(error)
                failures += 1
                await asyncio.sleep(backoff_seconds(failures))

    async def _stop_leasing(self, api: LeaseApi, leasing: asyncio.Task[None]) -> None:
        """Ends the lease request in flight, and releases what it was granted."""
        if api.can_interrupt:
            leasing.cancel()
        try:
            async with asyncio.timeout(_SHUTDOWN_TIMEOUT_SECONDS):
                await asyncio.wait([leasing])
                if self._error is None:
                    self._start(api, await api.recover())
        except (RaftQueueError, TimeoutError) as error:
            leasing.cancel()
            logger.warning("If the last lease request was granted jobs, they return when their leases expire: %r", error)

    def _is_drained(self) -> bool:
        return self._grace_is_over or all(run.lost for run in self._runs.values())

    async def _abort_runs(self) -> None:
        if not self._runs:
            return
        for run in self._runs.values():
            run.abort()
        _, unreported = await asyncio.wait(self._runs, timeout=CLEANUP_SECONDS + _SHUTDOWN_TIMEOUT_SECONDS)
        for task in unreported:
            logger.warning("The outcome of job %s was not confirmed, so the job may run again.", self._runs[task].job.id)
            task.cancel()

    def _start(self, api: LeaseApi, jobs: list[Json]) -> None:
        for data in jobs:
            run = JobRun(api, data, self._on_lease_lost)
            task = asyncio.create_task(self._dispatch(run))
            self._runs[task] = run
            task.add_done_callback(self._on_task_done)

    async def _dispatch(self, run: JobRun) -> None:
        job, handlers = run.job, self._handlers[run.job.queue]
        handler = next(iter(handlers.values())) if job.type is None and len(handlers) == 1 else handlers.get(job.type)
        if not self._is_leasing:
            await run.release({"reason": "The worker stopped."})
        elif handler is None:
            kind = "without a type" if job.type is None else f"of type {job.type}"
            if (job.queue, job.type) not in self._unknown_types:
                self._unknown_types.add((job.queue, job.type))
                logger.warning(
                    "Queue %s has jobs %s, which have no handler here and are left for other workers.", job.queue, kind
                )
            await run.release({"reason": f"The worker has no handler for jobs {kind}.", "delayMs": release_delay_ms(job)})
        else:
            context = contextvars.copy_context()
            if self._capture:
                context.run(self._capture.current.set, job._logs)
            await run.run(handler, self._threads, context)

    def _on_lease_lost(self, lease: Lease) -> None:
        self._record_error(lease.denied)

    def _on_task_done(self, task: asyncio.Task[None]) -> None:
        self._runs.pop(task, None)
        self._record_error(None if task.cancelled() else task.exception())

    def _record_error(self, error: BaseException | None) -> None:
        if error is not None and self._error is None:
            logger.error("The worker is stopping: %s", error)
            self._error = error
        self._changed.set()
