"""What a worker does with the response to an outcome, and with a second lease of a running job."""

import asyncio
import contextlib
import threading

import raftqueue
from tests.support import NEVER_AGAIN, Case, api, first, new_name, until


class OutcomeTests(Case):
    async def state_after_attempt(self, payload=None):
        job_id = await self.enqueue(payload, retry=NEVER_AGAIN)
        return (await self.job_where(job_id, lambda job: job["state"] not in ("ready", "leased")))["state"]

    async def test_only_a_request_that_can_never_be_valid_makes_the_job_dead(self):
        taken = raftqueue.Unique("taken", on_conflict="reject")
        await self.enqueue(unique=taken, external=True)
        cases = {
            "not JSON": (lambda job: job.then(job.queue, object()), "dead"),
            "too many": (lambda job: [job.then(job.queue) for _ in range(1001)], "dead"),
            "too large": (lambda job: job.then(job.queue, "x" * 2_000_000), "dead"),
            "reschedule": (lambda job: raftqueue.Reschedule(1, priority=10), "dead"),
            "invalid event": (lambda job: job.create_external("a", priority=10), "dead"),
            "conflicting event": (lambda job: job.create_external("a", unique=taken), "scheduled"),
        }
        self.start(lambda job: cases[job.payload][0](job), lease=600)
        for name, (_, state) in cases.items():
            with self.subTest(name):
                self.assertEqual(state, await self.state_after_attempt(name))

    async def test_a_broken_exception_fails_only_its_attempt(self):
        def broken(*_):
            raise KeyError

        def throw(error):
            raise error

        def after_suspension(job, error):
            with contextlib.suppress(raftqueue.JobSuspended):
                job.wait_for_jobs("a", [raftqueue.NewJob(external=True, expire_after=0.001)], on_failure="run")
            raise error

        members = dict.fromkeys(["__str__", "__getattr__", "__getattribute__", "__bool__"], broken)
        members |= dict.fromkeys(["__notes__", "__cause__"], property(broken))
        errors = [
            type("Broken", (base,), dict([each]))() for each in members.items() for base in (OSError, raftqueue.PermanentError)
        ]
        errors += [type("Broken", (raftqueue.RetryError,), {"__init__": lambda _: None})(), ExceptionGroup("", errors)]
        ways = [lambda job, error: throw(error), lambda job, error: job.step("a", throw, error), after_suspension]
        self.start(lambda job: ways[job.payload[0]](job, errors[job.payload[1]]))
        ids = await self.enqueue_all([[way, error] for way in range(len(ways)) for error in range(len(errors))], max_attempts=1)
        deaths = asyncio.gather(*map(self.death, ids))
        await asyncio.wait([deaths, self.running], return_when=asyncio.FIRST_COMPLETED)
        self.assertFalse(self.running.done())
        for job in await deaths:
            self.assertRegex(job.error, "Broken|ExceptionGroup", job.payload)

    async def test_the_code_and_the_pointer_of_a_response_decide(self):
        def invalid(code, pointer=""):
            return 200, {"results": [{"status": "invalid", "code": code, "pointer": pointer, "detail": "result"}]}

        for path, response, state in [
            ("/ack", (401, {"code": "unauthorized"}), "succeeded"),
            ("/ack", invalid("other", "/result/a"), "dead"),
            ("/ack", invalid("job_not_found"), "dead"),
            ("/ack", invalid("invalid_request", "/then/0/unique"), "scheduled"),
            ("/extend", invalid("quota_exceeded"), "scheduled"),
        ]:
            with self.subTest(response):
                self.queue, proxy = new_name(), await self.proxy(first(path, response))
                # A stopping worker sends each outcome in a request of its own.
                self.worker = self.start(
                    lambda job: job.step("a", self.worker.stop), servers=proxy.url, lease=600, grace_period=600
                )
                self.assertEqual(state, await self.state_after_attempt())

    async def test_a_process_does_not_run_two_attempts_of_a_job_at_once(self):
        gate, fences, proxy = threading.Event(), [], await self.proxy()
        self.addCleanup(gate.set)

        def handle(job):
            fences.append(job.fence)
            gate.wait()

        job_id, worker = await self.enqueue(), self.start(handle, grace_period=0)
        await until(lambda: fences)
        worker.stop()
        await self.running
        self.start(handle, servers=proxy.url)
        await until(lambda: len(fences) > 1 or proxy.sent_to("/release"))
        self.assertEqual(1, len(fences))
        [release] = proxy.sent_to("/release")[0].body["releases"]
        self.assertEqual((5000, None), (release["delayMs"], release.get("started")))
        gate.set()
        await self.result(job_id)

    async def test_an_immediate_retry_is_not_a_second_attempt_at_once(self):
        self.start(lambda job: 1 / 0)
        await self.death(job_id := await self.enqueue(max_attempts=5, retry=raftqueue.Backoff("fixed", 0)))
        self.assertNotIn("released", [attempt["outcome"] for attempt in api("GET", f"jobs/{job_id}")["attempts"]])
