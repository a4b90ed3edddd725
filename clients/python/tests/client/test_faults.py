"""Failover, lost responses, and the difference between a failure and an unknown outcome."""

import asyncio
import socket
import ssl
import subprocess
import tempfile
import threading
import time
from unittest.mock import patch

import raftqueue
from tests.support import DEAD_SERVER, NEVER_AGAIN, PATIENCE_SECONDS, SERVER, Case, api, first, new_name, until

NO_LEADER = 503, {"code": "no_leader", "detail": "There is no leader."}
INVALID = 400, {"code": "invalid_request", "detail": "A job is invalid."}


class ClientTests(Case):
    async def test_dead_frozen_and_leaderless_nodes_are_skipped(self):
        frozen, leaderless = await self.proxy(lambda _: "freeze"), await self.proxy(lambda _: NO_LEADER)
        client = self.connect([DEAD_SERVER, frozen.url, leaderless.url, SERVER], request_timeout=2)
        client._session().transport._preferred = 0
        await client.enqueue(self.queue, 1)
        self.assertEqual([1], self.payloads())

    async def test_the_connection_timeout_does_not_include_the_name_lookup(self):
        def slow_lookup(host, *arguments, lookup=socket.getaddrinfo):
            time.sleep(2.2)
            return lookup("127.0.0.1", *arguments)

        with patch.object(socket, "getaddrinfo", slow_lookup):
            await self.connect(SERVER.replace("127.0.0.1", "localhost"), retry_for=0).enqueue(self.queue, 1)
        self.assertEqual([1], self.payloads())

    async def test_a_blocking_client_leaves_a_node_whose_name_lookup_hangs(self):
        released, timed_out = threading.Event(), threading.Event()
        self.addCleanup(released.set)

        def silent_lookup(host, *arguments, lookup=socket.getaddrinfo):
            if host != "localhost":
                return lookup(host, *arguments)
            if not released.wait(PATIENCE_SECONDS):
                timed_out.set()
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")

        with (
            patch.object(socket, "getaddrinfo", silent_lookup),
            patch("random.randrange", return_value=0),
            raftqueue.Client([SERVER.replace("127.0.0.1", "localhost"), SERVER]) as client,
        ):
            await asyncio.to_thread(client.enqueue, self.queue, 1)
        self.assertEqual(([1], False), (self.payloads(), timed_out.is_set()))

    async def test_calls_that_wait_for_a_connection_to_a_frozen_node_are_not_sent(self):
        frozen = await self.proxy(lambda _: "freeze")
        client = self.connect(frozen.url, request_timeout=1, retry_for=0)
        calls = (client.enqueue(self.queue, idempotency_key=str(number)) for number in range(100))
        errors = await asyncio.gather(*calls, return_exceptions=True)
        # The first 32 calls free their slots just as the others time out, so any 32 of those may be sent too.
        unsent = [error for error in errors if not isinstance(error, raftqueue.OutcomeUnknownError)]
        self.assertGreaterEqual(len(unsent), 100 - 2 * 32)
        for error in unsent:
            self.assertIsInstance(error, raftqueue.RequestFailedError)
            self.assertIn("did not respond to earlier requests", str(error))

    async def test_calls_that_a_full_queue_holds_do_not_block_other_queues(self):
        api("PUT", f"queues/{self.queue}", {"maxJobs": 1, "onFull": "wait"})
        await self.enqueue()
        proxy = await self.proxy(lambda request: "freeze" if self.queue in request.path and not request.query else None)
        client = self.connect(proxy.url, request_timeout=3600)
        held = [asyncio.create_task(client.enqueue(self.queue, idempotency_key=str(number))) for number in range(80)]
        await until(lambda: sum(not request.query for request in proxy.requests) == len(held))
        await asyncio.wait_for(client.enqueue(new_name()), PATIENCE_SECONDS)
        for call in held:
            self.assertTrue(call.cancel())

    async def test_a_lost_response_is_retried_with_the_same_key_and_body(self):
        proxy = await self.proxy(first("/jobs", "lose", (502, "Bad gateway"), NO_LEADER))
        client = self.connect(proxy.url)
        await asyncio.gather(client.enqueue(self.queue, 1), client.enqueue(self.queue, 2))
        self.assertEqual([1, 2], self.payloads())
        self.assertEqual([proxy.requests[0]] * 4, proxy.requests[:4])

    async def test_a_lost_response_stays_unknown_and_its_batch_is_not_split(self):
        proxy = await self.proxy(first("/jobs", "lose", INVALID))
        client = self.connect(proxy.url)
        errors = await asyncio.gather(client.enqueue(self.queue, 1), client.enqueue(self.queue, 2), return_exceptions=True)
        self.assertEqual([raftqueue.OutcomeUnknownError] * 2, [type(error) for error in errors])
        self.assertEqual([1, 2], self.payloads())

    async def test_a_private_certificate_authority_is_trusted_only_if_it_is_configured(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        command = (
            "openssl req -x509 -newkey ed25519 -nodes -keyout key -out ca -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
        )
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{directory}/ca", f"{directory}/key")
        proxy = await self.proxy(tls=tls)
        with self.assertRaises(raftqueue.RequestFailedError):
            await self.connect(proxy.url, retry_for=0).enqueue(self.queue, "untrusted")
        await self.connect(proxy.url, ca_file=f"{directory}/ca").enqueue(self.queue, "trusted")
        with self.assertRaises(raftqueue.RequestFailedError):
            await asyncio.to_thread(raftqueue.Client(proxy.url, retry_for=0).enqueue, self.queue, "untrusted")
        await asyncio.to_thread(raftqueue.Client(proxy.url, ca_file=f"{directory}/ca").enqueue, self.queue, "blocking")
        self.assertEqual(["trusted", "blocking"], self.payloads())

    async def test_a_proxy_that_rejects_requests_is_not_used_for_the_next_call(self):
        misrouted = await self.proxy(lambda _: (404, "No such backend"))
        client = self.connect([misrouted.url, SERVER])
        client._session().transport._preferred = 0
        with self.assertRaises(raftqueue.OutcomeUnknownError):
            await client.enqueue(self.queue, 1)
        await client.enqueue(self.queue, 2)
        self.assertEqual([2], self.payloads())

    async def test_the_blocking_client_repeats_an_enqueue_after_a_timeout_or_a_lost_response(self):
        proxy = await self.proxy(first("/jobs", "freeze", "lose", NO_LEADER))
        with raftqueue.Client([proxy.url, DEAD_SERVER], request_timeout=1, retry_for=PATIENCE_SECONDS) as client:
            await asyncio.to_thread(client.enqueue, self.queue, 1)
        self.assertEqual(([1], [proxy.requests[0]] * 4), (self.payloads(), proxy.requests[:4]))

    async def test_a_failed_read_is_never_unknown(self):
        proxy = await self.proxy(lambda _: "lose")
        with self.assertRaises(raftqueue.RequestFailedError):
            await self.connect(proxy.url, retry_for=0).get_job(await self.enqueue())


class WorkerTests(Case):
    async def test_lost_responses_cause_no_second_run_and_no_duplicates(self):
        faults = [first(suffix, "lose", "lose") for suffix in ("/leases", "/extend", "/ack")]
        proxy = await self.proxy(lambda request: next(filter(None, (fault(request) for fault in faults)), None))
        follow_ups, runs = new_name(), []

        async def handle(job):
            runs.append(job.attempt)
            job.log("first")
            await until(lambda: len(proxy.sent_to("/extend")) >= 2)
            job.log("second")
            job.then(follow_ups, "next")

        job_id = await self.enqueue()
        worker = self.start(handle, servers=proxy.url, lease=600)
        await until(lambda: len(proxy.sent_to("/ack")) >= 3)
        worker.stop()
        await self.running
        await until(lambda: self.payloads(follow_ups))
        self.assertEqual(([1], ["next"]), (runs, self.payloads(follow_ups)))
        # If the handler outlasts the probes that follow two lost responses, the worker adds a warning of its own.
        lines = [line.message for line in (await self.client.get_job_log(job_id)).lines if line.level != "warning"]
        self.assertEqual(["first", "second"], lines)

    async def test_unresolved_outcomes_are_repeated(self):
        proxy = await self.proxy(first("/ack", *[(200, {"results": [{"status": name}]}) for name in ("not_applied", "unknown")]))
        self.start(lambda job: job.attempt, servers=proxy.url, lease=600)
        self.assertEqual(1, await self.result(await self.enqueue()))

    async def test_a_revoked_token_cancels_handlers_and_fails_the_worker(self):
        name, jobs = new_name(), []
        token = api("POST", "tokens", {"name": name, "roles": ["work"], "queues": [self.queue]})["token"]

        async def handle(job):
            jobs.append(job)
            await asyncio.Event().wait()

        await self.enqueue(retry=NEVER_AGAIN)
        self.start(handle, token=token, lease=1, concurrency=1)
        await until(lambda: jobs)
        api("DELETE", f"tokens/{name}")
        with self.assertRaises(raftqueue.AccessDeniedError):
            await asyncio.wait_for(self.running, PATIENCE_SECONDS)
        self.assertTrue(jobs[0].cancelled)

    async def test_a_forbidden_follow_up_fails_only_its_own_job(self):
        token = api("POST", "tokens", {"name": new_name(), "roles": ["work"], "queues": [self.queue]})["token"]

        async def handle(job):
            if job.payload:
                job.then(job.payload)

        good, bad = await self.enqueue(), await self.enqueue("forbidden-queue", max_attempts=1)
        self.start(handle, token=token, lease=600)
        await self.result(good)
        self.assertIn("follow-up jobs were rejected", (await self.death(bad)).error)
