"""The tools of `raftqueue.testing`."""

import asyncio
import os
import socket
import tempfile
import unittest
from pathlib import Path
from unittest.mock import create_autospec, patch
from urllib.parse import urlsplit

import raftqueue
from raftqueue.testing import FakeJob, FollowUp, LocalNode
from tests.support import DEAD_SERVER, NEVER_AGAIN, PATIENCE_SECONDS, new_name


class FakeJobTests(unittest.TestCase):
    def test_a_job_has_its_arguments_and_records_what_the_handler_does(self):
        job = FakeJob({"pages": (1, 2)}, attempt=3, type="render", headers={"tenant": "a"}, fence=7)
        self.assertEqual(
            ({"pages": [1, 2]}, 3, "render", {"tenant": "a"}, 7), (job.payload, job.attempt, job.type, job.headers, job.fence)
        )
        job.log("First")
        self.assertEqual(1, len(job.logs))
        job.log("Second", "warning")
        job.set_progress(50)
        job.then("mail", {"to": "ada"}, type="welcome", delay=2)
        job.then("files", b"\xff")
        self.assertEqual([(3, "info", "First"), (3, "warning", "Second")], [(x.attempt, x.level, x.message) for x in job.logs])
        self.assertEqual([FollowUp("mail", {"to": "ada"}, "welcome"), FollowUp("files", b"\xff")], job.follow_ups)
        self.assertEqual((50, 2000), (job.progress, job.follow_ups[0].raw["delayMs"]))

    def test_the_async_methods_of_a_mock_of_a_job_are_awaitable(self):
        job = create_autospec(raftqueue.RunningJob, instance=True)
        asyncio.run(job.step_async("charge", print))
        job.step_async.assert_awaited_once()

    def test_the_next_run_resumes_from_the_stored_state(self):
        calls = []

        def handler(job):
            job.step("open", calls.append, "open")
            line = job.cursor("line", 0)
            while line.value < 3:
                calls.append(line.value)
                if line.value == job.payload:
                    job.stop_worker()
                line.advance(line.value + 1)

        first = FakeJob(1)
        self.assertRaises(raftqueue.JobSuspended, handler, first)
        self.assertEqual(["open", 0, 1], calls)
        handler(FakeJob(1, resume_state=first.stored_state))
        self.assertEqual(["open", 0, 1, 2], calls)

    def test_a_cancelled_job_runs_no_step(self):
        job = FakeJob()
        job.cancel()
        self.assertRaises(asyncio.CancelledError, job.raise_if_cancelled)
        self.assertRaises(asyncio.CancelledError, job.step, "step", self.fail)

    def test_an_async_handler_must_await_its_steps(self):
        async def handler(job):
            self.assertEqual([1], await job.step_async("awaited", asyncio.sleep, 0, (1,)))
            job.step("blocking", int)

        with self.assertRaisesRegex(raftqueue.PermanentError, "'blocking' would block"):
            asyncio.run(handler(FakeJob()))

    def test_waits_ask_for_a_real_node(self):
        for call in [
            lambda job: job.wait_for_jobs("parts", [raftqueue.NewJob()]),
            lambda job: job.wait_for_event("approval", "id"),
            lambda job: job.create_external("approval"),
            lambda job: asyncio.run(job.create_external_async("approval")),
        ]:
            self.assertRaisesRegex(RuntimeError, "LocalNode", call, FakeJob())


class LocalNodeTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = raftqueue.Client(DEAD_SERVER, retry_for=0)  # Like an application's, it exists before the node.
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.addClassCleanup(cls.check_that_nothing_remains, directory)
        with patch.object(tempfile, "tempdir", str(directory)), patch.dict(os.environ, RaftQueue__NodeId="2"):
            cls.node = cls.enterClassContext(LocalNode())
        assert list(directory.iterdir())

    @classmethod
    def check_that_nothing_remains(cls, directory):
        case = cls()
        case.assertEqual([], list(directory.iterdir()))
        case.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", urlsplit(cls.node.url).port))
        case.assertRaisesRegex(raftqueue.RequestFailedError, DEAD_SERVER + ":", cls.client.enqueue, "queue")

    def setUp(self):
        self.queue, self.other = new_name(), new_name()
        self.worker = raftqueue.Worker([self.queue, self.other], servers=DEAD_SERVER)

    def test_drain_runs_follow_ups_and_waits_and_can_be_repeated(self):
        @self.worker.handler("sum")
        def add(job):
            parts = job.wait_for_jobs("parts", [raftqueue.NewJob(number, type="double") for number in job.payload])
            job.then(self.other, sum(part.result for part in parts), type="double")

        self.worker.handler("double")(lambda job: 2 * job.payload)
        for numbers, results in [([1, 2], [12]), ([5], [12, 20])]:
            self.client.enqueue(self.queue, numbers, type="sum")
            self.node.drain(self.worker, PATIENCE_SECONDS)
            self.assertEqual(results, [job.result for job in self.node.client.list_jobs(self.other)])

    def test_drain_runs_immediate_retries_and_leaves_the_jobs_that_are_not_due(self):
        self.worker.handler()(lambda job: 1 / 0)
        self.client.pause_queue(self.other)
        jobs = [
            self.client.enqueue(self.queue, max_attempts=3, retry=raftqueue.Backoff("fixed", base=0)),
            self.client.enqueue(self.queue, retry=NEVER_AGAIN),
            self.client.enqueue(self.queue, delay=3600),
            self.client.enqueue(self.other),
            self.client.enqueue(new_name()),
        ]
        with self.assertLogs("raftqueue"):
            self.node.drain(self.worker, PATIENCE_SECONDS)
        self.assertEqual(
            [("dead", 3), ("scheduled", 1), ("scheduled", 0), ("ready", 0), ("ready", 0)],
            [(job.state, job.attempt) for job in (self.client.get_job(job.id) for job in jobs)],
        )

    def test_drain_runs_successors_and_leaves_a_held_group_until_it_is_released(self):
        replace, runs = raftqueue.Unique("document", on_conflict="replace"), []

        @self.worker.handler()
        def run(job):
            runs.append(job.payload)
            if job.payload == "old":
                self.client.enqueue(self.queue, "new", unique=replace)
            elif job.payload == "bad":
                raise raftqueue.PermanentError("Invalid")

        self.client.enqueue(self.queue, "old", unique=replace)
        self.node.drain(self.worker, PATIENCE_SECONDS)
        self.client.put_queue(self.queue, on_dead="hold")
        self.client.enqueue_many(self.queue, [raftqueue.NewJob(payload, group="ada") for payload in ("bad", "held")])
        with self.assertLogs("raftqueue"):
            self.node.drain(self.worker, PATIENCE_SECONDS)
        self.assertEqual(["old", "new", "bad"], runs)
        self.client.update_queue(self.queue, on_dead="continue")
        self.node.drain(self.worker, PATIENCE_SECONDS)
        self.assertEqual("held", runs[-1])

    def test_drain_reports_a_timeout_and_a_worker_that_cannot_run(self):
        self.client.put_limit(self.queue, concurrency=0)
        self.client.enqueue(self.queue, limits=[self.queue])
        self.assertRaisesRegex(RuntimeError, "No handler", self.node.drain, self.worker, PATIENCE_SECONDS)
        self.worker.handler()(print)
        self.assertRaisesRegex(TimeoutError, self.queue, self.node.drain, self.worker, 0)

    def test_drain_reports_a_job_without_a_handler(self):
        self.worker.handler("welcome")(print)
        self.client.enqueue(self.queue, type="welcom")
        with self.assertLogs("raftqueue"):
            self.assertRaisesRegex(RuntimeError, "no handler.*'welcom'", self.node.drain, self.worker, PATIENCE_SECONDS)

    def test_a_program_that_is_missing_or_fails_is_reported(self):
        self.assertRaisesRegex(FileNotFoundError, "RAFTQUEUE_EXECUTABLE", LocalNode, "no-such-program")
        self.assertRaisesRegex(RuntimeError, "(?s)did not start.*--config", LocalNode("ls").__enter__)
