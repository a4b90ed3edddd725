"""Learning of final failures, and cleaning up after them."""

import asyncio
import contextlib
import itertools
from subprocess import PIPE

import raftqueue
from raftqueue.testing import FakeJob
from tests.package.test_docs import examples
from tests.support import DEAD_SERVER, NEVER_AGAIN, PATIENCE_SECONDS, SERVER, Case, api, new_name, until


class FailureTests(Case):
    async def test_a_follow_up_if_dead_is_enqueued_only_by_a_death(self):
        def handle(job):
            job.then(target, f"{job.type} succeeded")
            job.then_if_dead("not valid" if job.type == "invalid" else target, f"{job.type} died in {job.attempt}")
            if job.type == "progress" and job.attempt == 2:
                job.step("a", int)
            if job.type in ("good", "large"):
                return "x" * 2_000_000 if job.type == "large" else None
            raise raftqueue.RetryError("Broken.", 0) if job.type in ("retry", "progress") else raftqueue.PermanentError("Broken.")

        target = new_name()
        self.start(handle, job_type="*")
        await self.result(await self.enqueue(type="good"))
        for kind in ("retry", "progress", "permanent", "large", "invalid"):
            job = await self.death(await self.enqueue(type=kind, max_attempts=2))
        self.assertRegex(job.error, "(?s)were rejected.*Broken")
        self.assertEqual(1, job.attempt)
        expected = ["good succeeded", "retry died in 2", "progress died in 3", "permanent died in 1", "large died in 1"]
        await until(lambda: len(self.payloads(target)) >= len(expected))
        self.assertCountEqual(expected, self.payloads(target))

    def test_a_follow_up_if_dead_cannot_be_skipped_by_a_later_run(self):
        job = FakeJob()
        self.assertRaisesRegex(raftqueue.PermanentError, "would be lost", job.step, "a", job.then_if_dead, "q")
        job = FakeJob()
        cursor = job.cursor("a", 0)
        job.then_if_dead("q", cursor.value + 1)
        self.assertEqual(([], [1]), (job.follow_ups, [each.payload for each in job.follow_ups_if_dead]))
        self.assertRaisesRegex(raftqueue.PermanentError, "would be lost", cursor.advance, 1)

    async def test_the_handler_for_every_type_takes_only_the_remaining_jobs(self):
        self.start(lambda job: "any", job_type="*").handler("a")(lambda job: "a")
        self.assertEqual(["a", "any", "any"], [await self.result(await self.enqueue(type=kind)) for kind in ("a", "b", None)])

    async def test_retry_now_runs_only_the_failed_step_again(self):
        def handle(job):
            return [job.step("a", lambda: job.attempt), job.step("b", lambda: 6 // (job.attempt - 1))]

        self.start(handle, job_type="*")
        job = await self.enqueue(type="t", retry=NEVER_AGAIN)
        await until(lambda: api("GET", f"queues/{self.queue}")["retrying"])
        with raftqueue.Client(retry_for=PATIENCE_SECONDS) as client:
            self.assertRaises(TypeError, client.retry_now, self.queue, state="dead")
            self.assertEqual([0, 1], [client.wait_for_operation(client.retry_now(self.queue, type=t)).changed for t in "ut"])
        self.assertEqual([1, 6], await self.result(job))

    async def test_delete_redrive_and_purge(self):
        for kind in "abb":
            await self.enqueue(kind, tags=[kind], state="dead", error="Broken.")
        with raftqueue.Client(retry_for=PATIENCE_SECONDS) as client:
            self.assertRaises(TypeError, client.delete_jobs, self.queue, type=None)
            self.assertRaises(ValueError, client.delete_jobs, self.queue, state="ready")
            client.wait_for_operation(client.delete_jobs(self.queue, state="dead", tags=["a"], error_contains="broken"))
            self.assertEqual(raftqueue.Operation(2, 2, 0), client.wait_for_operation(client.redrive_queue(self.queue)))
            self.assertEqual(["b", "b"], [job.payload for job in client.list_jobs(self.queue, state="ready")])
            client.wait_for_operation(client.purge_queue(self.queue))
        self.assertEqual([], self.payloads())

    async def test_a_stream_resumes_after_its_last_complete_message(self):
        async def serve(reader, writer):
            with contextlib.closing(writer):
                heads.append(await reader.readuntil(b"\r\n\r\n"))
                writer.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\n")
                writer.write(b"id: 1\nevent: gap\ndata: {}\n\nid: 2\nevent: new\ndata: ?\n\n:\nid: 3\n\nid: 4\ndata: {")

        heads = []
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            client = raftqueue.Client([DEAD_SERVER, f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"])
            events = await asyncio.to_thread(list, itertools.islice(client.watch(after="0"), 2))
        self.assertEqual([raftqueue.JobEvent(id="1", is_gap=True)] * 2, events)
        self.assertRegex(b"".join(heads), b"(?s)Last-Event-ID: 0.*Last-Event-ID: 3")
        with self.assertRaises(raftqueue.AccessDeniedError):
            await anext(self.connect(SERVER, token="wrong").watch())

    async def fail_in_every_way(self):
        await self.client.cancel_job(await self.enqueue())
        crashed, in_flow = await self.enqueue_all([1, 2], max_attempts=1)
        dependent = await self.enqueue(depends_on=[in_flow])
        api("POST", "leases", {"queues": [self.queue], "maxJobs": 2, "leaseMs": 1000})
        timed_out = await self.enqueue(max_attempts=1, timeout=1)
        api("POST", "leases", {"queues": [self.queue], "leaseMs": 600_000})
        failed = [crashed, in_flow, dependent, timed_out, await self.enqueue(expire_after=1)]
        await self.job_where(crashed, lambda job: "movedTo" in job)
        await self.job_where(in_flow, lambda job: job["state"] == "dead")
        for job_id in failed:
            await self.job_where(job_id, lambda job: "finishedAt" in job)
        return set(failed)

    async def test_the_listener_of_the_guide_reports_failures_from_before_and_after_its_start(self):
        async def expect_all():
            while not failed <= reported:
                line = await asyncio.wait_for(listener.stdout.readuntil(), PATIENCE_SECONDS)
                reported.add(line.split()[0].decode())
            self.assertEqual(failed, reported)

        await self.client.put_queue(self.queue, dead_letter_queue=new_name())
        failed, reported = await self.fail_in_every_way(), set()
        [code] = examples("docs/guides/dead-jobs.md")
        listener = await self.python("-u", "-c", code.replace("300", "60").replace("mail", self.queue), stdout=PIPE)
        await expect_all()
        failed |= await self.fail_in_every_way()
        await expect_all()

    async def test_a_stream_reports_a_new_job(self):
        async with contextlib.aclosing(self.client.watch(self.queue)) as events, asyncio.timeout(PATIENCE_SECONDS):
            first, ids = asyncio.ensure_future(anext(events)), []
            while not first.done():
                ids.append(await self.enqueue())
                await asyncio.wait([first], timeout=0.2)
        event = first.result()
        self.assertIn(event.job_id, ids)
        self.assertEqual((self.queue, None, "ready"), (event.queue, event.from_state, event.to_state))
