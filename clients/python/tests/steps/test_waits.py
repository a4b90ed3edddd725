"""Handlers that wait for other jobs or for an event, and external jobs."""

import asyncio
import contextlib
from datetime import timedelta

import raftqueue
from raftqueue import NewJob
from tests.support import NEVER_AGAIN, SERVER, Case, api, first, new_name, new_name_in_shard_of, until


class FanOutTests(Case):
    def start_parent(self, parent, other_queues=(), **options):
        def child(job):
            if job.payload == "die":
                raise raftqueue.PermanentError("Broken.")
            return "x" * job.payload if isinstance(job.payload, int) else job.payload

        worker = raftqueue.Worker([self.queue, *other_queues], lease=600, **options)
        worker.handler("parent")(parent)
        worker.handler("child")(child)
        return self.run_worker(worker)

    def children(self, *payloads):
        return [NewJob(payload, type="child") for payload in payloads]

    async def test_each_wait_creates_its_jobs_once_and_returns_their_outcomes(self):
        proxy, follow_ups, states = await self.proxy(first("/release", "lose")), new_name(), []

        def parent(job):
            states.append(job.resume_state)
            job.then(follow_ups, "once")
            job.log("run")
            found = job.wait_for_jobs("none", []) + job.wait_for_jobs("first", self.children("a", "b"))
            with contextlib.suppress(raftqueue.JobSuspended):
                found += job.wait_for_jobs("second", self.children("die", "c"), on_failure="run")
            return [(child.state, child.result) for child in found]

        self.start_parent(parent, servers=proxy.url)
        job_id = await self.enqueue(type="parent", max_attempts=1)
        self.assertEqual([["succeeded", "a"], ["succeeded", "b"], ["dead", None], ["succeeded", "c"]], await self.result(job_id))
        self.assertEqual([None, "a", "b", "die", "c"], self.payloads())
        self.assertEqual(["once"], await until(lambda: self.payloads(follow_ups)))
        self.assertEqual(3, [line.message for line in (await self.client.get_job_log(job_id)).lines].count("run"))
        ranges = {name: (wait["first"], wait["count"]) for name, wait in states[-1]["waits"].items()}
        self.assertEqual({"none": (0, 0), "first": (0, 2), "second": (2, 2)}, ranges)

    async def test_a_dead_job_kills_the_waiting_one_by_default(self):
        self.start_parent(lambda job: job.wait_for_jobs("all", self.children("die")))
        self.assertEqual("dependency", (await self.death(await self.enqueue(type="parent"))).reason)

    async def test_results_that_the_lease_omits_are_fetched(self):
        proxy, sizes = await self.proxy(), [1_000_000] * 9
        self.start_parent(lambda job: [len(c.result) for c in job.wait_for_jobs("all", self.children(*sizes))], servers=proxy.url)
        self.assertEqual(sizes, await self.result(await self.enqueue(type="parent", max_attempts=1)))
        self.assertTrue(proxy.sent_to("/dependencies"))

    async def test_an_invalid_wait_makes_the_job_dead_and_is_not_stored(self):
        def parent(job):
            job.cursor("row", 0).advance(1)
            if job.payload == "invalid job":
                job.wait_for_jobs("all", [NewJob(priority=10)])
            job.wait_for_event("event", job.payload)

        self.start_parent(parent)
        for payload, detail in [("invalid job", "priority"), (await self.enqueue(delay=3600), "external")]:
            job_id = await self.enqueue(payload, type="parent", retry=NEVER_AGAIN)
            job = await self.job_where(job_id, lambda job: job["state"] == "dead")
            self.assertIn(detail, job["attempts"][0]["error"])
            self.assertEqual({"cursors": {"row": 1}}, job["resumeState"])

    async def test_a_wait_is_repeated_while_a_quota_is_full_and_is_not_stored_if_the_worker_stops(self):
        def parent(job):
            job.cursor("row", 0).advance(1)
            return job.wait_for_jobs("all", self.children("a"), queue=full)[0].result

        proxy, job_id = await self.proxy(), await self.enqueue(type="parent", max_attempts=1)
        full = new_name_in_shard_of(self.queue)
        api("PUT", f"quotas/{full}", {"maxQueues": 0})
        worker = self.start_parent(parent, servers=proxy.url, grace_period=0)
        await until(lambda: len(proxy.sent_to("/release")) > 1)
        worker.stop()
        await self.running
        job = await self.client.get_job(job_id)
        self.assertEqual(("ready", {"cursors": {"row": 1}}), (job.state, job.resume_state))
        api("DELETE", f"quotas/{full}")
        self.start_parent(parent, other_queues=[full])
        self.assertEqual("a", await self.result(job_id))

    async def test_a_stored_wait_without_its_dependencies_makes_the_job_dead(self):
        job_id, state = await self.enqueue(type="parent"), {"waits": {"all": {"first": 0, "count": 1}}}
        [job] = api("POST", "leases", {"queues": [self.queue]})["jobs"]
        api("POST", "leases/release", {"releases": [{"token": job["lease"]["token"], "resumeState": state}]})
        self.start_parent(lambda job: job.wait_for_jobs("all", self.children("a")))
        self.assertIn("no longer has the dependencies", (await self.death(job_id)).error)

    async def test_follow_up_jobs_can_be_joined_by_another_one(self):
        def parent(job):
            if job.dependencies:
                return [child.result for child in job.dependencies]
            for name in "ab":
                job.then(job.queue, name, type="child", ref=name)
            job.then(job.queue, type="parent", depends_on=["#a", "#b"], unique="join")
            return None

        self.start_parent(parent)
        await self.result(await self.enqueue(type="parent", max_attempts=1))
        self.assertEqual(["a", "b"], await self.result((await self.client.find_job(self.queue, "join")).id))


class EventTests(Case):
    async def test_each_way_in_which_an_event_ends_resumes_the_handler(self):
        events = new_name()

        async def handle(job):
            timeout = 0.001 if job.payload == "timeout" else None
            event_id = await job.create_external_async("event", job.payload, queue=events, unique=job.id, expire_after=timeout)
            event = job.wait_for_event("event", event_id)
            return event.succeeded, event.state, event.result, event.reason, event.error

        self.start(handle)
        ids = await self.enqueue_all(["result", "error", "cancel", "timeout"], max_attempts=1)
        for job_id in ids[:3]:
            await self.job_where(job_id, lambda job: job["state"] == "blocked")
        result, error, cancel = [await self.client.find_job(events, job_id) for job_id in ids[:3]]
        await self.client.complete_job(result.id, {"by": "ada"})
        self.assertEqual("Denied.", (await self.client.complete_job(error.id, error="Denied.")).error)
        await self.client.cancel_job(cancel.id)
        self.assertEqual(
            [
                [True, "succeeded", {"by": "ada"}, None, None],
                [False, "dead", None, "external", "Denied."],
                [False, "cancelled", None, None, None],
                [False, "dead", None, "expired", None],
            ],
            [await self.result(job_id) for job_id in ids],
        )
        self.assertEqual(["cancel", "error", "result", "timeout"], sorted(self.payloads(events)))

    async def test_an_event_that_arrives_before_the_wait_is_kept(self):
        proxy = await self.proxy(first("/jobs", "lose"))

        def handle(job):
            event_id = job.create_external("event", "external")
            job.step("trigger", lambda: raftqueue.Client(SERVER).complete_job(event_id, 42).state)
            return job.wait_for_event("event", event_id).result

        self.start(handle, servers=proxy.url)
        self.assertEqual(42, await self.result(await self.enqueue(max_attempts=1)))
        self.assertEqual([None, "external"], self.payloads())
        self.assertEqual(timedelta(days=14), timedelta(milliseconds=proxy.sent_to("/jobs")[0].body["keepMs"]))

    async def test_each_external_job_has_its_own_key_by_default(self):
        events, names = new_name(), ["event", "é" * 200, "é" * 201]
        api("PUT", f"queues/{events}", {"uniqueBy": ["/order"]})
        self.start(lambda job: [job.create_external(name, queue=events) for name in names])
        ids = await self.enqueue_all([1, 2], max_attempts=1)
        created = await self.result(ids[0]) + await self.result(ids[1])
        self.assertEqual(6, len(set(created)))
        self.assertEqual(f"{ids[0]}:0:event", (await self.client.get_job(created[0])).unique_key)

    async def test_a_new_payload_gets_a_new_event(self):
        events = new_name()
        self.start(lambda job: job.wait_for_event("event", job.create_external("event", job.payload, queue=events, unique="a")))
        for amount in (10, 9999):
            job_id = await self.enqueue(amount, unique=raftqueue.Unique("refund", on_conflict="replace"))
            await self.job_where(job_id, lambda job: job["state"] == "blocked")
        self.assertEqual([10, 9999], self.payloads(events))
        self.assertEqual(["cancelled", "blocked"], [job.state async for job in self.client.list_jobs(parent=job_id)])

    async def test_only_an_external_job_may_already_hold_the_key(self):
        holder = await self.enqueue(external=True, unique="shared")
        self.start(lambda job: job.create_external("event", unique=job.payload, shared=True))
        self.assertEqual(holder, await self.result(await self.enqueue("shared")))
        job_id = await self.enqueue("own", unique="own", retry=NEVER_AGAIN)
        job = await self.job_where(job_id, lambda job: job["attempt"] and job["state"] != "leased")
        self.assertEqual(("dead", None), (job["state"], job.get("resumeState")))
        self.assertIn("is not external", job["error"])

    async def test_a_failed_event_stays_failed_after_it_is_retried(self):
        def handle(job):
            event = job.wait_for_event("event", event_id)
            job.step("pay" if event.succeeded else "cancel", int)
            raise raftqueue.PermanentError(f"{event.state} {event.result} {event.reason} {event.error}")

        event_id = await self.enqueue(external=True)
        await self.client.complete_job(event_id, error="Denied.")
        self.start(handle)
        await self.death(job_id := await self.enqueue())
        api("POST", f"jobs/{event_id}/retry")
        await self.client.complete_job(event_id, "approved")
        api("POST", f"jobs/{job_id}/retry")
        job, wait = (
            await self.death(job_id),
            {"first": 0, "count": 1, "failed": {"0": "dead"}, "reason": "external", "error": "Denied.", "logged": True},
        )
        self.assertEqual(
            ("dead None external Denied.", {"steps": {"cancel": 0}, "waits": {"event": wait}}), (job.error, job.resume_state)
        )

    async def test_an_external_job_that_cannot_be_created_fails_the_attempt(self):
        self.start(lambda job: job.create_external("event", **job.payload))
        ids = await self.enqueue_all([{"priority": 10}, {"timeout": 60}], max_attempts=1)
        for job, expected in zip(await asyncio.gather(*map(self.death, ids)), ["priority", "expire_after"], strict=True):
            self.assertIn(expected, job.error)

    async def test_a_sender_finds_the_newest_job_and_can_repeat_its_call(self):
        key = "order 1&2"
        self.assertIsNone(await self.client.find_job(self.queue, key))
        await self.client.complete_job(await self.enqueue(external=True, unique=key))
        job_id = await self.enqueue(external=True, unique=key)
        for _ in range(2):
            job = await self.client.complete_job((await self.client.find_job(self.queue, key)).id, False)
            self.assertEqual((job_id, "succeeded", False), (job.id, job.state, job.result))
        with self.assertRaises(raftqueue.RequestFailedError) as caught:
            await self.client.complete_job(job_id, error="Too late.")
        self.assertEqual("wrong_state", caught.exception.code)
        with self.assertRaises(TypeError):
            await self.client.complete_job(job_id, 1, error="Both.")
