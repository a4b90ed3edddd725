"""What the clients send and return, and how they batch calls."""

import asyncio
import pickle
from datetime import UTC, datetime, timedelta, timezone

import raftqueue
from raftqueue import Backoff, NewJob, Unique
from tests.support import SERVER, Case, api, new_name, until


class EnqueueTests(Case):
    async def test_every_option_of_the_api_is_sent_and_accepted(self):
        proxy = await self.proxy()
        dependency = await self.enqueue()
        jobs = [
            NewJob(
                {"ü": [1, 2**70]},
                type="mail",
                priority=7,
                run_at=datetime(2100, 1, 1, 2, tzinfo=timezone(timedelta(hours=2))),
                unique=Unique("key", window=timedelta(minutes=1), on_conflict="reject"),
                group="group",
                limits=["smtp"],
                max_attempts=3,
                retry=Backoff("linear", base=1.5, max=timedelta(hours=1), jitter=0),
                timeout=2,
                expire_after=3,
                keep=4,
                keep_dead=5,
                depends_on=[dependency],
                on_dependency_failure="run",
                ref="first",
                tags=("a", "b"),
                headers={"h": "v"},
                source="test",
            ),
            NewJob(b"\x00\xff", content_type="image/png", delay=timedelta(days=1), depends_on=["#first"]),
            NewJob(state="dead", error="elsewhere"),
            NewJob(external=True, expire_after=timedelta(days=1)),
        ]
        ids = [job.id for job in await self.connect(proxy.url).enqueue_many(self.queue, jobs)]
        full, binary, dead, external = [await self.client.get_job(job_id) for job_id in ids]

        sent = proxy.requests[0].body["jobs"]
        fields = api("GET", "../openapi/v1.json")["components"]["schemas"]["JobSpec"]["properties"]
        # Only create_external sets a parent, and only the outbox relay a deduplication key.
        self.assertEqual(set(fields) - {"parent", "parentRevision", "deduplicationKey"}, {name for job in sent for name in job})
        self.assertEqual(
            [2000, 3000, 4000, 5000], [sent[0][name + "Ms"] for name in ("timeout", "expireAfter", "keep", "keepDead")]
        )
        self.assertEqual({"backoff": "linear", "baseMs": 1500, "maxMs": 3_600_000, "jitter": 0}, sent[0]["retry"])
        self.assertEqual({"key": "key", "until": "window", "windowMs": 60_000, "onConflict": "reject"}, sent[0]["unique"])
        self.assertEqual(({"ü": [1, 2**70]}, "mail", 7, ["a", "b"]), (full.payload, full.type, full.priority, full.tags))
        self.assertEqual(datetime(2100, 1, 1, tzinfo=UTC), full.run_at)
        self.assertEqual((b"\x00\xff", "image/png", full.id), (binary.payload, binary.content_type, binary.dependencies[0].id))
        self.assertEqual(("dead", "elsewhere"), (dead.state, dead.error))
        self.assertEqual((True, timedelta(days=1)), (external.external, external.expires_at - external.run_at))

    async def test_invalid_arguments_are_rejected_before_anything_is_sent(self):
        for error, options in [
            (ValueError, {"run_at": datetime(2100, 1, 1)}),
            (ValueError, {"payload": float("nan")}),
            (ValueError, {"idempotency_key": ""}),
            (TypeError, {"payload": object()}),
            (TypeError, {"dealy": 1}),
            (TypeError, {"tags": "urgent"}),
        ]:
            with self.subTest(options), self.assertRaises(error):
                await self.client.enqueue(self.queue, **options)
        self.assertEqual([], self.payloads())

    async def test_keys_prevent_duplicates(self):
        keyed = [await self.enqueue(1, idempotency_key="order-1") for _ in range(2)]
        unique = [await self.client.enqueue(self.queue, 2, unique="order-2") for _ in range(2)]
        self.assertEqual((keyed[0], unique[0].id, True), (keyed[1], unique[1].id, unique[1].duplicate))
        self.assertEqual([1, 2], self.payloads())

    async def test_concurrent_calls_share_requests_within_the_limits(self):
        proxy = await self.proxy()
        client = self.connect(proxy.url)
        jobs = await asyncio.gather(*(client.enqueue(self.queue, number) for number in range(1500)))
        await asyncio.gather(*(client.enqueue(self.queue, "é" * 70_000) for _ in range(9)))
        self.assertEqual([2, 7, 500, 1000], sorted(len(request.body["jobs"]) for request in proxy.requests))
        for number in (0, 999, 1499):
            self.assertEqual(number, (await self.client.get_job(jobs[number].id)).payload)

    async def test_max_delay_bounds_a_debounce(self):
        unique = Unique("key", on_conflict="replace", max_delay=timedelta(0))
        job_id = await self.enqueue("saved", delay=timedelta(hours=1), unique=unique)
        self.assertEqual("ready", (await self.client.get_job(job_id)).state)

    async def test_a_rejected_job_fails_only_its_own_caller(self):
        holder = await self.enqueue("holder", unique="key")
        api("PATCH", f"queues/{self.queue}", {"maxJobs": 3})
        _, invalid, conflict, _, full = await asyncio.gather(
            self.enqueue("first"),
            self.enqueue("invalid", priority=10),
            self.enqueue("conflict", unique=Unique("key", on_conflict="reject")),
            self.enqueue("second"),
            self.enqueue("too many"),
            return_exceptions=True,
        )
        self.assertEqual(["holder", "first", "second"], self.payloads())
        self.assertEqual(("invalid_request", ["/priority"]), (invalid.code, invalid.pointers))
        self.assertEqual((raftqueue.UniqueConflictError, holder), (type(conflict), conflict.job_id))
        self.assertIsInstance(full, raftqueue.QueueFullError)

    async def test_a_cancelled_caller_does_not_affect_the_others(self):
        calls = []
        proxy = await self.proxy(lambda request: calls[1].cancel() and None)
        client = self.connect(proxy.url)
        calls += [asyncio.create_task(client.enqueue(self.queue, name)) for name in ("unsent", "sent", "other")]
        await asyncio.sleep(0)
        calls[0].cancel()
        await calls[2]
        self.assertEqual(["sent", "other"], self.payloads())

    async def test_an_enqueue_can_wait_for_room(self):
        api("PUT", f"queues/{self.queue}", {"maxJobs": 1, "onFull": "wait"})
        occupant, proxy = await self.enqueue(), await self.proxy()
        client = self.connect(proxy.url)
        with self.assertRaises(raftqueue.QueueFullError):
            await client.enqueue(self.queue, wait_if_full=0)
        waiting = asyncio.create_task(client.enqueue(self.queue, wait_if_full=60))
        await until(lambda: len(proxy.requests) > 1)
        await self.client.cancel_job(occupant)
        await waiting
        self.assertEqual({"waitMs=0", "waitMs=60000"}, {request.query for request in proxy.requests})

    async def test_a_very_long_integer_does_not_make_a_response_unreadable(self):
        process = await asyncio.create_subprocess_exec("raftqueue", "enqueue", self.queue, "9" * 5000, stdout=-1, stderr=-2)
        await self.exits(process)
        job_id = api("GET", f"jobs?queue={self.queue}&fields=state")["jobs"][0]["id"]
        self.assertEqual(10**5000 - 1, (await self.client.get_job(job_id)).payload)


class ResultTests(Case):
    def finish(self, verb, **fields):
        token = api("POST", "leases", {"queues": [self.queue]})["jobs"][0]["lease"]["token"]
        api("POST", f"leases/{verb}", {verb + "s": [{"token": token, **fields}]})

    async def test_force_cancels_a_running_job(self):
        job_id = await self.enqueue()
        await self.client._request("POST", "/v1/leases", f'{{"queues":["{self.queue}"]}}'.encode())
        self.assertEqual("leased", (await self.client.cancel_job(job_id)).state)
        self.assertEqual("cancelled", (await self.client.cancel_job(job_id, force=True)).state)

    async def test_each_way_to_end_has_its_own_error(self):
        job_id = await self.enqueue()
        with self.assertRaises(raftqueue.ResultTimeoutError):
            await self.client.wait_for_result(job_id, timedelta(milliseconds=10))
        self.assertEqual("cancelled", (await self.client.cancel_job(job_id)).state)
        with self.assertRaises(raftqueue.JobCancelledError) as caught:
            await self.result(job_id)
        self.assertEqual(job_id, pickle.loads(pickle.dumps(caught.exception)).job.id)
        with self.assertRaises(raftqueue.NotFoundError):
            await self.result("missing")

    async def test_a_dead_letter_is_dead_and_not_cancelled(self):
        api("PUT", f"queues/{self.queue}", {"deadLetterQueue": new_name()})
        job_id = await self.enqueue()
        self.finish("nack", error="broken", dead=True)
        await self.job_where(job_id, lambda job: "movedTo" in job)
        self.assertEqual("broken", (await self.death(job_id)).error)

    async def test_a_hidden_result_is_not_returned_as_none(self):
        job_id = await self.enqueue()
        self.finish("ack", result=1)
        token = api("POST", "tokens", {"name": new_name(), "roles": ["read"], "queues": ["*"]})["token"]
        with self.assertRaises(raftqueue.AccessDeniedError):
            await self.connect(SERVER, token=token).wait_for_result(job_id)


class ScheduleTests(Case):
    async def test_the_life_of_a_schedule(self):
        name = new_name()
        options = {"time_zone": "Europe/Berlin", "missed": "skip", "overlap": "skip"}
        created = await self.client.put_schedule(name, self.queue, "report", cron="0 12 29 2 *", type="report", **options)
        self.assertEqual(options, {option: getattr(created, option) for option in options})
        self.assertEqual({(2, 29, 11)}, {(time.month, time.day, time.hour) for time in created.next_runs})
        self.assertTrue((await self.client.pause_schedule(name)).paused)
        self.assertFalse((await self.client.resume_schedule(name)).paused)
        job = await self.client.get_job((await self.client.run_schedule(name)).id)
        self.assertEqual(("report", "report"), (job.payload, job.type))

        await self.client.put_schedule(name, self.queue, "tick", every=1)
        await until(lambda: "tick" in self.payloads())
        self.assertEqual([timedelta(seconds=1)], [item.every async for item in self.client.list_schedules() if item.name == name])
        for _ in range(2):
            await self.client.delete_schedule(name)
        with self.assertRaises(raftqueue.NotFoundError):
            await self.client.get_schedule(name)
