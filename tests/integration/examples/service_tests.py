"""Pastes the guides' tenant, retry and saga examples into a web service, and checks what it does for two tenants.

In service/, a comment "paste GUIDE [from TEXT] [until TEXT]: CONTENT" is replaced with the guide's block that has this content.
The service reports its effects to a shop in this process, and reaches the cluster through a proxy that can lose responses.

Usage: service_tests.py LANGUAGE DIRECTORY PORT. The port after PORT must be free too.
"""

import asyncio
import logging
import os
import re
import sys
import textwrap
import unittest
import uuid
from pathlib import Path

from aiohttp import ClientSession, web
from example import BUILDERS, EXTENSIONS, TIMEOUT_SECONDS

LANGUAGE, DIRECTORY, PORT = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
NODE = os.environ["RAFTQUEUE_SERVER"]
TENANTS = ["acme", "globex"]
PASTE = re.compile(r"^( *)(?://|#) paste (\S+)(?: from (.+?))?(?: until (.+?))?: (.+)$", re.MULTILINE)
PROXY_LOG = logging.getLogger("proxy")  # Every test ends by breaking the long polls, which aiohttp logs as errors.
PROXY_LOG.addHandler(logging.FileHandler(DIRECTORY / "service.log"))


def paste(marker):
    indent, guide, start, end, content = marker.groups()
    blocks = re.findall(r"^```\w+\n(.*?)^```", Path("docs/guides", guide).read_text("utf-8"), re.MULTILINE | re.DOTALL)
    [block] = [block for block in blocks if content in block]
    return textwrap.indent(block[block.index(start or "") : end and block.index(end)], indent)


class ServiceTests(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls):
        template = (Path(__file__).parent / "service" / f"service.{EXTENSIONS[LANGUAGE]}").read_text("utf-8")
        cls.command = BUILDERS[LANGUAGE](PASTE.sub(paste, template), DIRECTORY)

    async def asyncSetUp(self):
        self.effects, self.rejected, self.stalled, self.loses_responses = [], set(), set(), False
        self.http = await self.enterAsyncContext(ClientSession())
        app = web.Application()
        app.add_routes([web.get("/shop", self.shop), web.route("*", "/{path:.*}", self.forward)])
        await (runner := web.AppRunner(app, logger=PROXY_LOG)).setup()
        await web.TCPSite(runner, "127.0.0.1", PORT, shutdown_timeout=0.1).start()
        self.addAsyncCleanup(runner.cleanup)
        url = f"http://127.0.0.1:{PORT}"
        settings = {"RAFTQUEUE_SERVER": url, "ConnectionStrings__queue": url, "SHOP": f"{url}/shop", "PORT": str(PORT + 1)}
        with (DIRECTORY / "service.log").open("a") as log:
            service = await asyncio.create_subprocess_exec(
                *self.command, cwd=DIRECTORY, env=os.environ | settings, stdout=log, stderr=log
            )
        self.addAsyncCleanup(service.wait)
        self.addCleanup(service.kill)
        await self.until(self.is_listening)

    async def shop(self, request):
        """Applies an action once for each idempotency key."""
        _, action, key = effect = tuple(request.query[name] for name in ("tenant", "action", "key"))
        if action in self.rejected:
            return web.Response(status=422)
        if not key or effect not in self.effects:
            self.effects.append(effect)
        while action in self.stalled:
            await asyncio.sleep(0.05)
        return web.Response()

    async def forward(self, request):
        body = await request.read()
        async with self.http.request(request.method, NODE + request.path_qs, data=body, headers=request.headers) as response:
            if self.loses_responses and request.path.endswith("/jobs"):
                request.transport.abort()
            return web.Response(status=response.status, body=await response.read(), content_type="application/json")

    async def is_listening(self):
        try:
            (await asyncio.open_connection("127.0.0.1", PORT + 1))[1].close()
        except ConnectionRefusedError:
            return False
        return True

    async def api(self, method, path, body=None):
        async with self.http.request(method, f"{NODE}/v1/{path}", json=body) as response:
            self.assertTrue(response.ok, await response.text())
            return await response.json()

    async def request(self, path):
        async with self.http.get(f"http://127.0.0.1:{PORT + 1}/{path}", raise_for_status=True) as response:
            return await response.text()

    async def until(self, condition):
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while not await condition():
                await asyncio.sleep(0.1)

    async def is_idle(self):
        jobs = (await self.api("GET", "jobs?limit=1000"))["jobs"]
        return all("finishedAt" in job or job["queue"].startswith("dead") for job in jobs)

    async def assert_each_tenant_gets(self, *actions):
        await self.until(self.is_idle)
        self.assertCountEqual([(tenant, action) for tenant in TENANTS for action in actions], [each[:2] for each in self.effects])

    async def test_tenants_share_no_key_or_group_and_pass_their_name_to_new_jobs(self):
        self.stalled = {"export"}
        ids = [await self.request(f"{tenant}/export/-") for tenant in TENANTS * 2]
        states = [(await self.api("GET", f"jobs/{job}"))["state"] for job in ids]
        self.stalled.clear()
        await self.assert_each_tenant_gets("export", "child", "direct", "follow-up")
        self.assertEqual(ids[:2], ids[2:])
        self.assertNotIn("blocked", states)

    async def test_an_unknown_outcome_is_retried_after_its_job_has_finished(self):
        paths = [f"{tenant}/signup/{uuid.uuid4()}" for tenant in TENANTS]
        for is_first in (True, False):
            self.loses_responses = is_first
            await asyncio.gather(*map(self.request, paths))
            await self.assert_each_tenant_gets("mail")

    async def test_a_saga_that_died_during_its_charge_does_not_charge_again(self):
        self.stalled = {"charge"}
        await self.retry_dead_sagas({"maxAttempts": 1, "timeoutMs": 5000})
        await self.assert_each_tenant_gets("reserve", "charge", "ship")

    async def test_a_saga_that_died_during_its_refund_refunds_what_it_charged(self):
        self.rejected = {"ship", "refund"}
        await self.retry_dead_sagas({})
        await self.assert_each_tenant_gets("reserve", "charge", "refund", "restock")
        self.assertEqual(len(TENANTS), len({key for _, _, key in self.effects}), self.effects)

    async def retry_dead_sagas(self, options):
        dead_letters = f"dead-{uuid.uuid4()}"
        await self.api("PUT", "queues/orders", {"deadLetterQueue": dead_letters})
        for tenant in TENANTS:
            job = {"payload": {"address": "Rome", "paymentId": str(uuid.uuid4())}, "headers": {"tenant": tenant}}
            await self.api("POST", "queues/orders/jobs", job | options | {"type": "Order" if LANGUAGE == "C#" else "order"})
        await self.until(self.is_idle)
        # A job with finished steps stays out of the dead letter queue.
        self.assertEqual(len(TENANTS), (await self.api("GET", "queues/orders"))["counts"]["dead"])
        self.rejected = self.stalled = set()
        retry = await asyncio.create_subprocess_exec("raftqueue", "jobs", "retry", "orders", "--yes")
        self.assertEqual(0, await retry.wait())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
