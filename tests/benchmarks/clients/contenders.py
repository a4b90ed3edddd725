"""The programs that the driver measures, and the servers that they use."""

import contextlib
import http.client
import itertools
import json
import mmap
import os
import re
import select
import signal
import ssl
import subprocess
import sys
import time
from pathlib import Path

import redis
from python.workloads import payload_of
from rows import SECURE

PYTHON_PROGRAMS = Path(__file__).resolve().parent / "python"
TIMEOUT_SECONDS = 120
CLOUD_SYNC_DELAY_MS = 2
_queue_numbers = itertools.count()


class Disk:
    """Controls slowsync.c in one Redis server, or in all nodes of one cluster."""

    DELAY_MS, DELAYED_CALLS = range(2)

    def __init__(self, control_path):
        with control_path.open("r+b") as file:
            self._control = memoryview(mmap.mmap(file.fileno(), 0)).cast("i")

    @contextlib.contextmanager
    def delayed(self):
        self._control[self.DELAYED_CALLS] = 0
        self._control[self.DELAY_MS] = CLOUD_SYNC_DELAY_MS
        yield
        self._control[self.DELAY_MS] = 0
        assert self._control[self.DELAYED_CALLS] > 0, "The server's syncs bypass slowsync.c."


def context_switches_of(pids):
    """Returns the voluntary context switches of each thread, because Linux reports no total for a running process."""
    switches = {}
    for pid in pids:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # An idle pool thread has exited.
                switches[thread] = int(re.search(r"\nvoluntary_ctxt_switches:\s*(\d+)", (thread / "status").read_text())[1])
    return switches


def cpu_seconds_of(pids):
    fields = (Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split() for pid in pids)
    return sum(int(each[11]) + int(each[12]) for each in fields) / os.sysconf("SC_CLK_TCK")


def job_of(load, number):
    job = {"type": "bench", "payload": payload_of(number)}
    if load.has_timeout:
        job["timeoutMs"] = 60_000
    if load.groups:
        job["group"] = f"group{number % load.groups}"
    return job


class Nodes:
    """The cluster, seen through its first node, which is kept a follower."""

    def __init__(self, port, directory, setup, processes):
        self.disk = Disk(directory / "nodes.sync")
        self.pids = [process.pid for process in processes]
        self.url = f"{'https' if setup == SECURE else 'http'}://127.0.0.1:{port}"
        self.client_environment = {}
        self._headers = {"Content-Type": "application/json"}
        authority = directory / "client/ca.crt"
        if setup == SECURE:
            tls = ssl.create_default_context(cafile=authority)
            self._connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS, context=tls)
            self._headers["Authorization"] = f"Bearer {(directory / 'client/admin-token').read_text().strip()}"
        else:
            self._connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not self._is_ready():
            is_running = all(process.poll() is None for process in processes)
            assert is_running and time.monotonic() < deadline, f"The nodes have not started. Their logs are in {directory}."
            time.sleep(0.1)
        if setup == SECURE:
            token = self._call("POST", "/v1/tokens", {"name": "bench", "roles": ["enqueue", "work"], "queues": ["bench*"]})
            self.client_environment = {
                "RAFTQUEUE_TOKEN": token["token"],
                "RAFTQUEUE_CA": authority,
                "NODE_EXTRA_CA_CERTS": authority,
            }

    def _send(self, method, path, body=None):
        with contextlib.closing(self._connection) as connection:
            connection.request(method, path, body and json.dumps(body), self._headers)
            response = connection.getresponse()
            return response.status, response.read()

    def _call(self, method, path, body=None):
        status, content = self._send(method, path, body)
        assert status < 400, f"{method} {path}: {content}"
        return json.loads(content) if content else None

    def _is_ready(self):
        try:
            return self._send("GET", "/v1/queues")[0] == 200
        except ConnectionRefusedError:
            return False

    @contextlib.contextmanager
    def metered(self):
        """Yields a dictionary that afterwards holds what the nodes have used together."""
        usage, switches, cpu_seconds = {}, context_switches_of(self.pids), cpu_seconds_of(self.pids)
        yield usage
        usage["serverCpuSeconds"] = cpu_seconds_of(self.pids) - cpu_seconds
        usage["switches"] = sum(count - switches.get(thread, 0) for thread, count in context_switches_of(self.pids).items())

    def _is_leader(self):
        return any(shard["leader"] == 1 for shard in self._call("GET", "/v1/cluster")["shards"])

    def prepare(self, load, count):
        if self._is_leader():
            self._call("POST", "/v1/cluster/leader", {"to": 2})
        queue = f"bench{next(_queue_numbers)}"
        if load.limit:
            self._call("PUT", f"/v1/queues/{queue}", {"concurrency": load.limit})
        if load.workload == "drain":
            for numbers in itertools.batched(range(count), 1000):
                jobs = [job_of(load, number) for number in numbers]
                self._call("POST", f"/v1/queues/{queue}/jobs", {"jobs": jobs})
        return queue

    def conclude(self, load, count, queue):
        found = self._call("GET", f"/v1/queues/{queue}")
        totals = found["enqueuedTotal"], found["succeededTotal"]
        assert totals == (count, 0 if load.workload == "enqueue" else count), f"{count} jobs were expected: {found}"
        # Otherwise the faster cluster would carry more finished jobs into the later rows.
        self._call("DELETE", f"/v1/queues/{queue}?force=true")
        if self._is_leader():
            print("The client's node was elected during a measurement, which distorts this round.", flush=True)


class Redis:
    """A peer's program fills and verifies its own queue, because only its library knows the format."""

    def __init__(self, port, scratch, name):
        self.disk = Disk(scratch / f"{name}.sync")
        self.pids = [int((scratch / f"{name}.pid").read_text())]
        self.port = port

    def prepare(self, load, count):
        return f"bench{next(_queue_numbers)}"

    def conclude(self, load, count, queue):
        with redis.Redis("127.0.0.1", self.port) as connection:
            connection.flushall()


class RabbitMq:
    """The program declares, verifies and deletes its own queue."""

    def __init__(self, scratch):
        self.pids = [int(file.read_text()) for file in scratch.glob("rabbitmq?.pid")]

    def prepare(self, load, count):
        return f"bench{next(_queue_numbers)}"

    def conclude(self, load, count, queue):
        pass


class Contender:
    """A program that stays alive for all rounds, so that its JIT compiler is warm. It is idle between its commands."""

    def __init__(self, server, command, **environment):
        self._server = server
        self._command = [str(argument) for argument in command]
        self._environment = os.environ | {name: str(value) for name, value in environment.items()}
        self._process = None

    def run(self, load, count):
        self._process = self._process or subprocess.Popen(
            self._command, env=self._environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, process_group=0
        )
        queue = self._server.prepare(load, count)
        command = {"workload": load.workload, "queue": queue, "count": count} | load.arguments
        if load.payload_bytes:
            command["server_pids"] = self._server.pids
        with (
            self._server.disk.delayed() if load.is_cloud else contextlib.nullcontext(),
            self._server.metered() if isinstance(self._server, Nodes) else contextlib.nullcontext({}) as usage,
        ):
            print(json.dumps(command), file=self._process.stdin, flush=True)
            has_answered = select.select([self._process.stdout], [], [], TIMEOUT_SECONDS)[0]
            line = has_answered and self._process.stdout.readline()
            assert line, f"{self._command} has not completed {command}."
        self._server.conclude(load, count, queue)
        return usage | json.loads(line)

    def stop(self):
        """Kills the program together with the Celery worker that it may have started."""
        if self._process:
            os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()


def clients(nodes, build):
    """Returns the contenders for the clients that compare.sh has built in this directory."""
    python = [sys.executable, "-B", PYTHON_PROGRAMS / "with_raftqueue.py", nodes.url]
    commands = {
        "TypeScript": ["node", build / "raftqueue.mjs", nodes.url],
        "Python threads": [*python, "threads"],
        "Python asyncio": [*python, "asyncio"],
        ".NET": ["dotnet", build / "dotnet/RaftQueue.Drain.dll", nodes.url],
    }
    environment = nodes.client_environment | {"PYTHONPATH": build / "python"}
    return {client: Contender(nodes, command, **environment) for client, command in commands.items()}


def peers(server, scratch):
    """Returns the peer of each client that has one."""
    celery = {
        "BROKER_URL": f"redis://127.0.0.1:{server.port}",
        "STARTS_FILE": scratch / f"starts-{server.port}",
        "PYTHONDONTWRITEBYTECODE": 1,
    }
    return {
        "TypeScript": Contender(server, ["node", scratch / "peers/bullmq.mjs", server.port]),
        "Python threads": Contender(server, [sys.executable, PYTHON_PROGRAMS / "with_celery.py"], **celery),
    }
