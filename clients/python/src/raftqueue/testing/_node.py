"""A real node that exists for the duration of a test."""

import asyncio
import contextlib
import copy
import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Collection
from datetime import UTC, datetime
from pathlib import Path
from typing import Self

from .._client import AsyncClient
from .._options import Duration, seconds
from .._state import WorkerState
from .._sync_client import Client
from .._transport import Cluster
from .._worker import Worker

_POLL_SECONDS = 0.01
_START_TIMEOUT_SECONDS = 120
_START_ATTEMPTS = 3


class LocalNode:
    """A context manager that runs an empty single-node cluster on a free port, with its data in a temporary directory.

    Inside the `with` block, every client and worker of this process connects to this node, whatever its `servers` are and
    whenever it was created. Other processes need `url`.

    Args:
        executable: The `raftqueue` program. The default is `RAFTQUEUE_EXECUTABLE`, or else `raftqueue` on the `PATH`.

    Attributes:
        url: The node's address.
        client: A client for the test's own use.

    Raises:
        FileNotFoundError: The program was not found.
        RuntimeError: On entering, the node did not start. The message has its output.
    """

    url: str
    client: Client

    def __init__(self, executable: str | os.PathLike[str] | None = None) -> None:
        name = os.fspath(executable or os.environ.get("RAFTQUEUE_EXECUTABLE") or "raftqueue")
        if (path := shutil.which(name)) is None:
            raise FileNotFoundError(f"The program {name!r} was not found. Add raftqueue to PATH, or set RAFTQUEUE_EXECUTABLE.")
        self._executable = path
        self._cleanup = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as cleanup:
            self.url = self._start(cleanup)
            self.client = Client(self.url)
            cleanup.callback(setattr, Cluster, "replacement", Cluster.replacement)
            Cluster.replacement = Cluster(self.url, None, None)
            Cluster.replacement.headers.clear()  # A token from the environment belongs to another cluster.
            cleanup.callback(self.client.close)
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *exception: object) -> None:
        self._cleanup.close()

    def drain(self, worker: Worker, timeout: Duration = 60) -> None:
        """Runs a worker until none of its queues has a job that is due or running. The same worker can be passed again.

        This includes follow-up jobs, and jobs whose wait ends meanwhile. It does not include paused queues, or jobs that are
        scheduled for later, such as a retry during its backoff. A handler's exception fails its job, and not this call.

        Raises:
            TimeoutError: Jobs were still due or running after `timeout`.
            RuntimeError: A job was due, but the worker has no handler for its type.
        """
        asyncio.run(self.drain_async(worker, timeout))

    async def drain_async(self, worker: Worker, timeout: Duration = 60) -> None:
        """Like `drain`, but on the current event loop."""
        deadline = time.monotonic() + seconds(timeout)
        # A worker can be run only once, but an application usually has one for all of its tests.
        worker = copy.copy(worker)
        worker._loop, worker._watchdog, worker._state = None, None, WorkerState()
        unhandled = worker._state.unhandled_types
        running = asyncio.create_task(worker.run_async())
        try:
            async with AsyncClient(self.url) as client:
                while not (running.done() or unhandled) and (busy := await _busy_queues(client, worker._queues)):
                    if time.monotonic() >= deadline:
                        raise TimeoutError(f"Jobs are still due or running in {', '.join(busy)} after {seconds(timeout):g} s.")
                    await asyncio.sleep(_POLL_SECONDS)
            worker.stop()
        except BaseException:
            worker._state.end_grace_period()
            raise
        finally:
            await running
        if unhandled:
            queue, job_type = unhandled.pop()
            raise RuntimeError(f"The worker has no handler for the jobs of type {job_type!r} in the queue {queue!r}.")

    def _start(self, cleanup: contextlib.ExitStack) -> str:
        for _ in range(_START_ATTEMPTS):  # Another process can take a free port before the node binds it.
            directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="raftqueue-")))
            port, peer_port = _free_ports()
            member = {"Http": f"http://127.0.0.1:{port}", "Peer": f"127.0.0.1:{peer_port}"}
            settings = {"ClusterId": "test", "NodeId": 1, "DataDirectory": str(directory / "data"), **member}
            (directory / "node.json").write_text(json.dumps({"RaftQueue": {**settings, "Members": [{"Id": 1, **member}]}}))
            # These variables would override the file, and could name the data directory of a real node.
            environment = {name: value for name, value in os.environ.items() if not name.lower().startswith("raftqueue__")}
            with (directory / "node.log").open("wb") as log:
                command = [self._executable, "serve", "--config", str(directory / "node.json")]
                process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            cleanup.callback(process.wait)
            cleanup.callback(process.kill)
            deadline = time.monotonic() + _START_TIMEOUT_SECONDS
            while process.poll() is None and time.monotonic() < deadline:
                if _is_ready(port):
                    return member["Http"]
                time.sleep(_POLL_SECONDS)
            if process.returncode is None:
                break
        raise RuntimeError(f"The node did not start. Its output:\n{(directory / 'node.log').read_text('utf-8', 'replace')}")


def _free_ports() -> tuple[int, int]:
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        return first.getsockname()[1], second.getsockname()[1]


def _is_ready(port: int) -> bool:
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=5)) as connection:
            connection.request("GET", "/healthz/ready")
            return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False


async def _busy_queues(client: AsyncClient, names: Collection[str]) -> list[str]:
    """Returns the queues that have due or running jobs, or whose jobs changed while they were being read."""

    async def read_counts() -> dict[str, dict[str, int]]:
        return {queue.name: queue.counts async for queue in client.list_queues() if queue.name in names and not queue.paused}

    async def has_due_job(queue: str) -> bool:
        # A job stays `scheduled` for a moment after it becomes due.
        return any([job.run_at <= datetime.now(UTC) async for job in client.list_jobs(queue, state="scheduled")])

    before = await read_counts()
    busy = [name for name, counts in before.items() if counts["ready"] or counts["leased"] or await has_due_job(name)]
    return busy or [name for name, counts in (await read_counts()).items() if counts != before.get(name)]
