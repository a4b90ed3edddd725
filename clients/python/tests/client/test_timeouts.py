"""What the transport does when an attempt times out or finds no leader."""

import asyncio
import socket
from unittest.mock import patch

import raftqueue
from raftqueue._failover import GrowingTimeout
from tests.support import PATIENCE_SECONDS, SERVER, Case, first


class TimeoutTests(Case):
    async def test_a_timeout_resets_a_lease_request_and_closes_the_idle_connections(self):
        both_arrived, endings = asyncio.Barrier(2), asyncio.Queue()

        async def respond_once(reader, writer):
            await reader.readuntil(b"\r\n\r\n")
            await both_arrived.wait()
            writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")
            endings.put_nowait(type(*await asyncio.gather(reader.read(), return_exceptions=True)))
            writer.close()

        server = await asyncio.start_server(respond_once, "127.0.0.1", 0)
        self.addCleanup(server.close)
        transport = self.connect(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}", retry_for=0)._session().transport
        with patch("raftqueue._aio.connections.KEEP_ALIVE_SECONDS", 3600):
            await asyncio.gather(transport.request("GET", "/"), transport.request("GET", "/"))
        with self.assertRaises(raftqueue.OutcomeUnknownError):
            await transport.request("POST", "/v1/leases", b"{}", timeout=GrowingTimeout(0.5, 0.5))
        async with asyncio.timeout(PATIENCE_SECONDS):
            self.assertEqual({bytes, ConnectionResetError}, {await endings.get(), await endings.get()})

    async def test_the_first_attempt_of_a_poll_ignores_a_grown_timeout(self):
        proxy, timeout = await self.proxy(first("/queues", "freeze")), GrowingTimeout(1, 3600)
        timeout.record(3600)
        async with asyncio.timeout(PATIENCE_SECONDS):
            await self.connect(proxy.url)._session().transport.request("GET", "/v1/queues", timeout=timeout, is_new_poll=True)

    async def test_the_delay_of_no_leader_applies_once_all_nodes_were_tried(self):
        proxy = await self.proxy(lambda _: (503, {"code": "no_leader", "retryAfterMs": 3_600_000}))
        with self.assertRaises(raftqueue.RequestFailedError):
            await self.connect([proxy.url] * 3, retry_for=5).enqueue(self.queue, 1)
        self.assertEqual(3, len(proxy.requests))

    async def test_a_blocking_call_leaves_a_node_that_never_completes_the_handshake(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.enterContext(patch("random.randrange", return_value=0))
        self.enterContext(patch("raftqueue._blocking.new_connect_timeout", lambda: GrowingTimeout(3600, 3600)))
        client = raftqueue.Client([f"https://127.0.0.1:{silent.getsockname()[1]}", SERVER], request_timeout=3600)
        await asyncio.wait_for(asyncio.to_thread(client.enqueue, self.queue, 1), PATIENCE_SECONDS)
        self.assertEqual([1], self.payloads())
