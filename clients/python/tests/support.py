"""The base class of the tests, and a proxy that injects faults."""

import asyncio
import contextlib
import http.client
import inspect
import json
import os
import re
import sys
import time
import unittest
import uuid
from dataclasses import dataclass
from urllib.parse import urlsplit

import raftqueue

SERVER = os.environ["RAFTQUEUE_SERVER"]
DEAD_SERVER = "http://127.0.0.1:1"
PATIENCE_SECONDS = 120
NEVER_AGAIN = raftqueue.Backoff("fixed", base=3600)
PORT = urlsplit(SERVER).port


def api(method, path, body=None):
    """Calls the HTTP API without the client under test."""
    headers = {"Authorization": f"Bearer {os.environ['RAFTQUEUE_TOKEN']}", "Content-Type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORT, timeout=PATIENCE_SECONDS)) as connection:
        connection.request(method, "/v1/" + path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        content = response.read()
    assert response.status < 300, content
    return json.loads(content) if content else None


def new_name():
    return "python-" + uuid.uuid4().hex


def new_name_in_shard_of(queue):
    def shard_of(name):
        headers = {"Authorization": f"Bearer {os.environ['RAFTQUEUE_TOKEN']}"}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORT, timeout=PATIENCE_SECONDS)) as connection:
            connection.request("GET", f"/v1/queues/{name}", headers=headers)
            return connection.getresponse().headers["RaftQueue-Index"].split(":")[0]

    return next(name for name in iter(new_name, None) if shard_of(name) == shard_of(queue))


async def until(condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (value := condition()):
        assert time.monotonic() < deadline, f"Timed out: {inspect.getsource(condition)}"
        await asyncio.sleep(0.05)
    return value


@dataclass
class Request:
    path: str
    query: str
    key: str | None
    body: dict | None


def carried(request):
    """Returns the outcomes in the `finish` of a lease request."""
    return [item for items in request.body.get("finish", {}).values() for item in items]


class Proxy:
    """Forwards each request to the node, unless `fault` returns another action for it.

    The actions are `lose` (forward, but close the connection instead of responding), `hold` (forward, but never respond),
    `freeze` (neither forward nor respond), and a pair of a status and a JSON body to respond with.
    """

    def __init__(self, fault):
        self.requests = []
        self.held = []
        self._fault = fault
        self._connections = set()

    async def start(self, tls):
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", 0, ssl=tls)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self._server.sockets[0].getsockname()[1]}"

    async def stop(self):
        self._server.close()
        for connection in self._connections:
            connection.cancel()

    def stop_faults(self):
        self._fault = lambda request: None

    def sent_to(self, suffix):
        return [request for request in self.requests if request.path.endswith(suffix)]

    def _accept(self, reader, writer):
        self._connections.add(asyncio.create_task(self._serve(reader, writer)))

    async def _serve(self, reader, writer):
        with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
            head = await reader.readuntil(b"\r\n\r\n")
            length, key = (re.search(rf"(?im)^{name}: (.*)\r", head.decode()) for name in ("content-length", "idempotency-key"))
            body = await reader.readexactly(int(length[1]) if length else 0)
            path, _, query = head.split()[1].decode().partition("?")
            request = Request(path, query, key and key[1], json.loads(body) if body else None)
            if path != "/healthz/ready":  # Whether a client sends probes depends on timing.
                self.requests.append(request)
            action = self._fault(request)
            if isinstance(action, tuple):
                content = json.dumps(action[1]).encode()
                writer.write(
                    b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%b" % (action[0], len(content), content)
                )
            elif action == "freeze":
                await reader.read()
            else:
                response = await self._forward(head[:-2] + b"Connection: close\r\n\r\n" + body, reader)
                if action == "hold":
                    self.held.append(response)
                    await reader.read()
                elif action != "lose":
                    writer.write(response)
            await writer.drain()

    async def _forward(self, request, client):
        reader, writer = await asyncio.open_connection("127.0.0.1", PORT)
        with contextlib.closing(writer):
            writer.write(request.replace(b"Connection: keep-alive\r\n", b""))
            response, hang_up = asyncio.create_task(reader.read()), asyncio.create_task(client.read())
            try:
                await asyncio.wait([response, hang_up], return_when=asyncio.FIRST_COMPLETED)
                return response.result() if response.done() else b""
            finally:
                response.cancel()
                hang_up.cancel()
                await asyncio.gather(response, hang_up, return_exceptions=True)


def first(suffix, *actions):
    """Returns a fault that applies the actions to the first requests whose path has this suffix."""
    remaining = list(actions)
    return lambda request: remaining.pop(0) if remaining and request.path.endswith(suffix) else None


class Case(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.queue = new_name()
        self.client = self.connect(SERVER)

    def connect(self, servers, **options):
        client = raftqueue.AsyncClient(servers, **{"request_timeout": PATIENCE_SECONDS, "retry_for": PATIENCE_SECONDS, **options})
        self.addAsyncCleanup(client.aclose)
        return client

    async def proxy(self, fault=lambda request: None, tls=None):
        proxy = Proxy(fault)
        await proxy.start(tls)
        self.addAsyncCleanup(proxy.stop)
        return proxy

    def start(self, handler, queues=None, job_type=None, **options):
        """Runs a worker with one handler until the test ends. The worker's task is `self.running`."""
        worker = raftqueue.Worker(queues or self.queue, **options)
        worker.handler(job_type)(handler)
        return self.run_worker(worker)

    def run_worker(self, worker):
        running = self.running = asyncio.create_task(worker.run_async())

        async def stop():
            if running.cancel():
                with contextlib.suppress(asyncio.CancelledError):
                    await running

        self.addAsyncCleanup(stop)
        return worker

    async def python(self, *arguments, **options):
        process = await asyncio.create_subprocess_exec(sys.executable, *arguments, **options)

        async def stop():
            if process.returncode is None:
                process.kill()
                await process.wait()

        self.addAsyncCleanup(stop)
        return process

    async def exits(self, process):
        output, _ = await asyncio.wait_for(process.communicate(), PATIENCE_SECONDS)
        self.assertEqual(0, process.returncode, output)
        return output

    async def enqueue(self, payload=None, **options):
        return (await self.client.enqueue(self.queue, payload, **options)).id

    async def enqueue_all(self, payloads, **options):
        jobs = await self.client.enqueue_many(self.queue, [raftqueue.NewJob(payload, **options) for payload in payloads])
        return [job.id for job in jobs]

    async def result(self, job_id):
        return await self.client.wait_for_result(job_id, PATIENCE_SECONDS)

    async def death(self, job_id):
        with self.assertRaises(raftqueue.JobDeadError) as caught:
            await self.result(job_id)
        return caught.exception.job

    async def job_where(self, job_id, condition):
        return await until(lambda: job if condition(job := api("GET", f"jobs/{job_id}")) else None)

    def payloads(self, queue=None):
        return [job.get("payload") for job in api("GET", f"jobs?queue={queue or self.queue}&limit=1000")["jobs"]]
