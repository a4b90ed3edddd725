"""Large states, and the states of other versions."""

import asyncio
import json
from unittest import mock

from raftqueue import NewJob, PermanentError
from raftqueue._leasing.lease_keeper import LeaseKeeper
from raftqueue._resuming.state import parse_state
from raftqueue.testing import FakeJob
from tests.steps.step_support import StepCase
from tests.support import PATIENCE_SECONDS, api, new_name, until


def has_state(request):
    return request.path.endswith("/extend") and any("resumeSequence" in item for item in request.body["extends"])


class StateTests(StepCase):
    async def test_a_state_can_be_filled_to_its_last_byte(self):
        def fill(job, extra=0):
            job.step("é", lambda: job.step("b", int))
            used = '{"steps":{"b":0,"é":0,"c":""},"contains":{"step:é":["step:b"]}}'
            job.step("c", lambda: "x" * (2**20 - len(used.encode()) + extra))
            return self.act("end", OSError())

        self.assertEqual("end", await self.result(await self.begin(fill)))
        with self.assertRaisesRegex(PermanentError, "1048577 bytes"):
            await asyncio.to_thread(fill, FakeJob(), 1)
        with self.assertRaisesRegex(PermanentError, "the limit"):
            FakeJob(resume_state={"steps": {"a": "x" * 1_000_000}}).cursor("c", "").advance("x" * 50_000)

    async def test_a_lease_is_extended_while_its_state_write_hangs(self):
        async def handle(job):
            job.cursor("row", 0).advance(1)
            await asyncio.Event().wait()

        proxy = await self.proxy(lambda request: "freeze" if has_state(request) else None)
        self.start(handle, servers=proxy.url, lease=3, grace_period=0)
        await self.enqueue(max_attempts=1)
        await until(lambda: len(proxy.sent_to("/extend")) >= 2)
        self.assertIn(False, map(has_state, proxy.sent_to("/extend")))
        await until(lambda: any(map(has_state, proxy.requests)) and not has_state(proxy.sent_to("/extend")[-1]))
        self.assertEqual({1}, {len(request.body["extends"]) for request in proxy.requests if has_state(request)})

    async def test_a_worker_that_cannot_store_cursors_fails(self):
        await self.enqueue()
        with mock.patch.object(LeaseKeeper, "store_state", side_effect=MemoryError), self.assertRaises(MemoryError):
            self.start(lambda job: asyncio.Event().wait())
            await asyncio.wait_for(self.running, PATIENCE_SECONDS)

    async def test_concurrent_steps_share_their_writes(self):
        async def handle(job):
            await asyncio.gather(*(job.step_async(f"s{i}", asyncio.sleep, 0) for i in range(100)))

        proxy = await self.proxy()
        await self.result(await self.begin(handle, servers=proxy.url))
        self.assertLess(sum(len(request.body["extends"]) for request in proxy.requests if has_state(request)), 20)

    async def test_the_request_of_a_step_does_not_grow_with_earlier_steps(self):
        def handle(job):
            cursor = job.cursor("row", 0)
            for row in range(cursor.value, 60):
                job.step(f"a/~{row}", lambda: "x" * 100)
                cursor.advance(row + 1)
            job.step("last", int)
            return [api("GET", f"jobs/{job.id}")["resumeState"], job._resumable.state.members]

        proxy = await self.proxy()
        stored, expected = await self.result(await self.begin(handle, servers=proxy.url))
        self.assertEqual(expected, stored)
        self.assertEqual(60, len(stored["contains"]["cursor:row"]))
        self.assertLess(max(len(json.dumps(request.body)) for request in proxy.requests if has_state(request)), 700)

    async def test_the_requests_of_a_turn_do_not_grow_with_earlier_turns(self):
        def handle(job):
            for turn in range(12):
                job.step(f"step-{turn}", lambda: "x" * 1000)
                job.sleep(f"sleep-{turn}", 0.001)
            job.wait_for_jobs("children", [NewJob("child")])
            job.receive("answer", "answer", timeout=0.001)
            job.cursor("row", 0).advance(job.attempt)
            self.act("end", OSError())
            job.step("last", int)
            self.assertEqual(job._resumable.state.members, api("GET", f"jobs/{job.id}")["resumeState"])
            return job.attempt

        proxy = await self.proxy()
        job_id = await self.begin(lambda job: None if job.payload == "child" else handle(job), servers=proxy.url)
        self.assertEqual(2, await self.result(job_id))
        self.assertLess(max(len(json.dumps(request.body)) for request in proxy.requests), 2500)

    async def test_a_rejected_patch_of_a_release_is_followed_by_the_whole_state(self):
        def handle(job):
            for name in "a", "b":
                self.step(job, name)
                job.sleep(name, 0.001)
            return list(job.resume_state["sleeps"])

        def reject_patches(request):
            if request.path.endswith("/release") and "resumePatch" in request.body["releases"][0]:
                return 200, {"results": [{"status": "invalid", "code": "wrong_state", "pointer": "/resumePatch"}]}
            return None

        proxy = await self.proxy(reject_patches)
        self.assertEqual(["a", "b"], await self.result(await self.begin(handle, max_attempts=1, servers=proxy.url)))
        self.assertEqual(["a", "b"], self.effects)
        self.assertTrue(any(map(reject_patches, proxy.requests)))

    def test_a_patch_has_removals_and_values_that_python_considers_equal(self):
        before = parse_state({"cursors": {"c": 1}, "attempts": {"a": 1}, "order": {"a": 1, "b": 2}})
        after = before.with_entry("cursor", "c", True).without(["a"], "attempt", "order")
        changes = [" ".join(map(str, change.values())) for change in before.as_patch(after.fields)["resumePatch"]]
        self.assertEqual(["remove /attempts", "add /cursors/c True", "remove /order/a"], changes)

    async def test_an_unknown_state_is_left_for_a_newer_worker(self):
        for state in ({"steps": {"a": 1}, "future": {"a": 1}}, {"steps": []}, 7):
            self.queue, self.effects = new_name(), []
            job_id = await self.enqueue(max_attempts=1)
            [job] = api("POST", "leases", {"queues": [self.queue]})["jobs"]
            api("POST", "leases/release", {"releases": [{"token": job["lease"]["token"], "resumeState": state}]})
            with self.assertLogs("raftqueue", "WARNING") as logs:
                self.start(lambda job: job.step(self.act("a"), int))
                job = await self.job_where(job_id, lambda job: job["state"] in ("scheduled", "dead"))
            self.assertEqual(("scheduled", 0, state, []), (job["state"], job["attempt"], job["resumeState"], self.effects))
            self.assertIn("newer worker", logs.output[0])

    async def test_clearing_the_state_repeats_the_steps(self):
        job_id = await self.begin(lambda job: self.step(job, "a") + self.act("b", PermanentError()))
        await self.death(job_id)
        self.assertIsNone((await self.client.clear_resume_state(job_id)).resume_state)
        await self.result(self.retry(job_id))
        self.assertEqual(["a", "b", "a", "b"], self.effects)

    async def test_a_failure_is_logged_with_the_configured_limit(self):
        with self.assertLogs("raftqueue", "WARNING") as logs:
            await self.result(await self.begin(lambda job: [self.step(job, name, OSError()) for name in "abc"], max_attempts=25))
        self.assertIn("(attempt 3, failure 1 of 25)", logs.output[-1])
