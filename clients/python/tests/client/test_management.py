"""Listings, retries, queues and limits."""

from contextlib import aclosing
from datetime import UTC, datetime, timedelta

from aiohttp import test_utils, web

import raftqueue
from raftqueue import Backoff, Rate
from tests.package.test_openapi import fields_of
from tests.support import NEVER_AGAIN, PATIENCE_SECONDS, SERVER, Case, api, new_name


class ManagementTests(Case):
    async def listed(self, **filters):
        return [job.id async for job in self.client.list_jobs(self.queue, **filters)]

    async def test_event_ids_and_indexes_may_gain_shards(self):
        following = {"6": "7", "7": "7-0-3.1", "7-0-3.1": "8-0-4"}
        data = '{"job": "j", "queue": "q", "at": "2026-12-31T00:00:00Z"}'

        async def respond(request):
            text = f"id: {following.get(request.headers.get('Last-Event-ID'))}\ndata: {data}\n\n"
            return web.Response(text=text, content_type="text/event-stream", headers={"RaftQueue-Index": "0:7,2:3"})

        async with test_utils.RawTestServer(respond) as server:
            client = self.connect(str(server.make_url("")))
            async with aclosing(client.watch(after="6")) as events:
                self.assertEqual(list(following.values()), [(await anext(events)).id for _ in following])

    async def test_a_listing_reads_further_pages_only_when_they_are_needed(self):
        ids = await self.enqueue_all(range(150))
        proxy = await self.proxy()
        jobs = self.connect(proxy.url).list_jobs(self.queue)
        self.assertEqual((ids[0], 1), ((await anext(jobs)).id, len(proxy.requests)))
        self.assertEqual((ids[1:], 2), ([job.id async for job in jobs], len(proxy.requests)))
        with raftqueue.Client(SERVER, request_timeout=PATIENCE_SECONDS) as client:
            self.assertEqual(ids[::-1], [job.id for job in client.list_jobs(self.queue, order="newest")])
            self.assertRaises(raftqueue.RequestFailedError, list, client.list_jobs(self.queue, state="asleep"))

    async def test_every_filter_selects_its_jobs(self):
        failed = await self.enqueue(retry=NEVER_AGAIN)
        [leased] = api("POST", "leases", {"queues": [self.queue]})["jobs"]
        api("POST", "leases/nack", {"nacks": [{"token": leased["lease"]["token"], "error": "no route"}]})
        await self.client.put_limit(self.queue, concurrency=1)
        running = await self.enqueue(limits=[self.queue], tags=["a"])
        api("POST", "leases", {"queues": [self.queue], "worker": "w 1", "leaseMs": 600_000})
        ready = await self.enqueue("R&D", type="t", tags=["a", "b"], group="g", unique="u")
        tomorrow = datetime.now(UTC) + timedelta(days=1)
        for filters, expected in [
            ({"state": "ready"}, [ready]),
            ({"state": ["scheduled", "leased"]}, [failed, running]),
            ({"type": "t"}, [ready]),
            ({"tags": ["a", "b"]}, [ready]),
            ({"group": "g"}, [ready]),
            ({"unique_key": "u"}, [ready]),
            ({"created_after": tomorrow}, []),
            ({"created_before": tomorrow - timedelta(days=2)}, []),
            ({"worker": "w 1"}, [running]),
            ({"payload_contains": "r&d"}, [ready]),
            ({"error_contains": "route"}, [failed]),
            ({"holds_limit": self.queue}, [running]),
            ({"retrying": True}, [failed]),
            ({"retrying": False}, [running, ready]),
        ]:
            with self.subTest(filters):
                self.assertEqual(expected, await self.listed(**filters))
        self.assertRaises(ValueError, self.client.list_jobs, state=[])

    async def test_a_dead_job_is_retried(self):
        job_id = await self.enqueue(state="dead", error="failed")
        self.assertEqual("ready", (await self.client.retry_job(job_id)).state)
        with self.assertRaisesRegex(raftqueue.RequestFailedError, "wrong_state"):
            await self.client.retry_job(job_id)

    async def test_every_queue_setting_is_stored(self):
        defaults = {"type": "t", "source": "s", "priority": 1, "delay": 1, "max_attempts": 2, "retry": Backoff("fixed", 2)}
        defaults |= {"expire_after": 3, "keep": 4, "keep_dead": 5, "tags": ["a"], "headers": {"h": "v"}, "content_type": "a/b"}
        defaults |= {"lease": timedelta(seconds=6), "timeout": 7, "group": "g", "limits": ["l"]}
        settings = {"defaults": defaults, "concurrency": 2, "group_concurrency": 3, "rate": Rate(10, 1), "max_jobs": 4}
        settings |= {"on_full": "wait", "unique_by": ["/a"], "keep_finished": 5, "dead_letter_queue": new_name()}
        settings |= {"on_dead": "hold"}
        self.assertEqual(set(raftqueue.QueueSettings.__annotations__), set(settings))
        self.assertEqual(set(raftqueue.JobDefaults.__annotations__), set(defaults))
        stored = (await self.client.put_queue(self.queue, **settings)).raw["settings"]
        self.assertEqual(fields_of("QueueSettings"), set(stored))
        self.assertEqual(fields_of("QueueSettings.defaults"), set(stored["defaults"]))
        self.assertEqual((6000, 1000), (stored["defaults"]["leaseMs"], stored["rate"]["perMs"]))
        self.assertEqual({"maxJobs": 9}, (await self.client.put_queue(self.queue, max_jobs=9, rate=None)).raw["settings"])
        for invalid in ({"max_job": 1}, {"defaults": {"unique": "key"}}, {"unique_by": "/a"}):
            with self.assertRaises(TypeError):
                await self.client.put_queue(self.queue, **invalid)

    async def test_an_update_changes_only_its_settings(self):
        await self.client.put_queue(
            self.queue, concurrency=1, max_jobs=2, rate=Rate(9, 1, 9), defaults={"priority": 3, "keep": 1}
        )
        queue = await self.client.update_queue(self.queue, concurrency=None, rate=Rate(5, 2), defaults={"keep": None})
        self.assertEqual(
            {"maxJobs": 2, "rate": {"permits": 5, "perMs": 2000}, "defaults": {"priority": 3}}, queue.raw["settings"]
        )

    async def test_a_queue_is_paused_resumed_and_deleted(self):
        await self.enqueue()
        self.assertTrue((await self.client.pause_queue(self.queue)).paused)
        [queue] = [queue async for queue in self.client.list_queues() if queue.name == self.queue]
        self.assertEqual((True, 1), (queue.paused, queue.counts["ready"]))
        self.assertFalse((await self.client.resume_queue(self.queue)).paused)
        with self.assertRaises(raftqueue.RequestFailedError):
            await self.client.delete_queue(self.queue)
        await self.client.delete_queue(self.queue, force=True)
        await self.client.delete_queue(self.queue)
        for method in (self.client.get_queue, self.client.resume_queue):
            with self.assertRaises(raftqueue.NotFoundError):
                await method(self.queue)

    async def test_a_limit_holds_jobs_back_until_it_is_deleted(self):
        name, rate = new_name(), Rate(10, timedelta(minutes=1), 2)
        limit = await self.client.put_limit(name, concurrency=0, rate=rate)
        self.assertEqual(raftqueue.Limit(name=name, concurrency=0, rate=rate, scope="cluster", running=0), limit)
        await self.enqueue(limits=[name])
        self.assertEqual({name: 1}, (await self.client.get_queue(self.queue)).held_by)
        self.assertIn(await self.client.get_limit(name), [limit async for limit in self.client.list_limits()])
        self.assertEqual("shard", (await self.client.put_limit(name, concurrency=1, scope="shard")).scope)
        for _ in range(2):
            await self.client.delete_limit(name)
        with self.assertRaises(raftqueue.NotFoundError):
            await self.client.get_limit(name)
