"""Prefetch and pull ahead.

With one slot, a worker's first request leases one job. If its handler is fast, the second request also prefetches eight.
"""

import asyncio
import time

import raftqueue
from tests.support import Case, api, carried, new_name, until

BUSY = "The worker prefetched the job, but its handlers were busy."
TOO_MANY = 400, {"code": "invalid_request", "errors": [{"pointer": "/prefetch", "detail": "Too many jobs."}]}


def prefetches(proxy):
    return [request.body.get("prefetch") for request in proxy.sent_to("/leases")]


def releases(proxy):
    return [item for request in proxy.sent_to("/release") for item in request.body["releases"]]


class PrefetchTests(Case):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.runs = []

    async def handle(self, job):
        self.runs.append(job.payload)
        match job.payload:
            case "slow":
                await asyncio.sleep(0.06)
            case "blocks":
                time.sleep(0.11)
            case "stops":
                self.worker.stop()
            case "endless":
                await asyncio.Event().wait()
        return job.attempt

    async def work_on(self, payloads, fault=lambda request: None, queues=None, **options):
        proxy, ids = await self.proxy(fault), await self.enqueue_all(payloads)
        self.worker = self.start(self.handle, queues, **{"servers": proxy.url, "concurrency": 1, "lease": 600, **options})
        return proxy, ids

    async def drained(self, count):
        await until(lambda: api("GET", f"queues/{self.queue}")["counts"]["succeeded"] == count)

    def assert_released(self, ids, reason):
        for job in (api("GET", f"jobs/{job_id}") for job_id in ids):
            self.assertEqual(("ready", 0, reason), (job["state"], job["attempt"], job["attempts"][-1].get("reason")))

    async def test_fast_handlers_share_requests_and_keep_the_order(self):
        for handler in (self.handle, lambda job: self.runs.append(job.payload)):
            self.queue, self.runs, self.handle = new_name(), [], handler
            proxy, _ = await self.work_on(range(300), max_prefetch=50)
            await self.drained(300)
            # On a busy machine, some jobs are released and run later.
            self.assertEqual(list(range(300)), sorted(self.runs) if releases(proxy) else self.runs)
            self.assertEqual([None, 8], prefetches(proxy)[:2])
            self.assertTrue(8 < max(filter(None, prefetches(proxy))) <= 50)
            self.assertLess(len(proxy.sent_to("/leases")), 150)

    async def test_waiting_jobs_do_not_exceed_the_concurrency(self):
        running, peaks = set(), []

        async def handle(job):
            running.add(job.id)
            peaks.append(len(running))
            await asyncio.sleep(0.001 if job.payload > 2 else 0)
            running.remove(job.id)

        self.handle = handle
        proxy, _ = await self.work_on(range(40), concurrency=3)
        await self.drained(40)
        self.assertEqual((3, True), (max(peaks), any(prefetches(proxy))))

    async def test_nothing_is_prefetched_for_slow_handlers_weighted_queues_or_on_request(self):
        for payload, weighted, options in [("slow", False, {}), ("fast", True, {}), ("fast", False, {"max_prefetch": 0})]:
            self.queue = new_name()
            proxy, _ = await self.work_on([payload] * 3, queues={self.queue: 1} if weighted else None, **options)
            await self.drained(3)
            self.assertEqual({None}, set(prefetches(proxy)))

    async def test_jobs_behind_a_slow_handler_are_released_together_without_a_warning(self):
        with self.assertNoLogs("raftqueue", "WARNING"):
            proxy, ids = await self.work_on(["fast", "endless", 1, 2, 3])
            await self.job_where(ids[-1], lambda job: job.get("attempts") and job["state"] == "ready")
        self.assert_released(ids[2:], BUSY)
        [request] = proxy.sent_to("/release")
        self.assertEqual([{"token", "reason"}] * 3, [set(item) for item in request.body["releases"]])

    async def test_jobs_behind_a_blocked_event_loop_are_released_and_the_window_shrinks(self):
        proxy, ids = await self.work_on(["fast", "blocks", 1, 2, 3])
        self.assertEqual([1] * 5, [await self.result(job_id) for job_id in ids])
        self.assertEqual([BUSY] * 3, [item["reason"] for item in releases(proxy)[:3]])
        self.assertEqual([None, 8, 1], prefetches(proxy)[:3])

    async def test_prefetched_jobs_are_released_if_the_event_loop_was_blocked_before_their_response(self):
        proxy, ids = await self.work_on(range(3), lambda request: time.sleep(1) if len(proxy.requests) == 2 else None)
        self.assertEqual([1] * 3, [await self.result(job_id) for job_id in ids])
        self.assertEqual([BUSY], [item["reason"] for item in releases(proxy)])

    async def test_a_stopping_worker_releases_its_waiting_jobs(self):
        _, ids = await self.work_on(["fast", "stops", 1, 2])
        await self.running
        self.assertEqual((["fast", "stops"], 1), (self.runs, await self.result(ids[1])))
        self.assert_released(ids[2:], "The worker stopped.")

    async def test_prefetched_jobs_on_their_way_are_released_at_shutdown(self):
        proxy, ids = await self.work_on(range(5), lambda request: "hold" if len(proxy.requests) == 2 else None)
        await until(lambda: proxy.held)
        self.worker.stop()
        await self.running
        self.assert_released(ids[1:], "The worker stopped.")

    async def test_a_lost_response_costs_no_prefetched_job_an_attempt(self):
        proxy, ids = await self.work_on(range(6), lambda request: "lose" if len(proxy.requests) == 2 else None)
        self.assertEqual([1] * 6, [await self.result(job_id) for job_id in ids])
        self.assertEqual((list(range(6)), [None, 8, 8]), (sorted(self.runs), prefetches(proxy)[:3]))

    async def test_a_node_with_a_low_limit_is_not_asked_to_prefetch_again(self):
        with self.assertNoLogs("raftqueue", "WARNING"):
            proxy, _ = await self.work_on(range(6), lambda request: TOO_MANY if "prefetch" in request.body else None)
            await self.drained(6)
        self.assertEqual([8], list(filter(None, prefetches(proxy))))
        self.assertTrue(carried(proxy.sent_to("/leases")[3]))

    async def test_unconfirmed_outcomes_limit_how_many_jobs_are_leased(self):
        def fault(request):
            if request.path.endswith("/ack"):
                return 503, {"code": "no_leader"}
            return (200, {"jobs": [], "results": []}) if carried(request) else None

        proxy, _ = await self.work_on(range(30), fault, max_prefetch=2)
        await until(lambda: len(self.runs) >= 3 and len(proxy.sent_to("/ack")) > 6)
        self.assertLessEqual(len(self.runs), 5)  # One slot, two unconfirmed outcomes, and two prefetched jobs.
        proxy.stop_faults()

    async def test_a_prefetched_job_of_an_unknown_type_is_released_with_a_delay(self):
        jobs = [raftqueue.NewJob(type=name) for name in ("known", "known", "other", "known")]
        ids = [job.id for job in await self.client.enqueue_many(self.queue, jobs)]
        self.start(self.handle, job_type="known", concurrency=1, lease=600)
        await self.result(ids[3])
        self.assertEqual(0, (await self.job_where(ids[2], lambda job: job["state"] == "scheduled"))["attempt"])

    async def test_other_tasks_run_between_prefetched_jobs_that_use_the_cpu(self):
        async def handle(job):
            time.sleep(0.002)
            self.runs.append(job.payload)
            asyncio.get_running_loop().call_soon(self.runs.append, "other task")

        self.handle = handle
        # The second response has four jobs that start at once, and three that wait.
        proxy, _ = await self.work_on(range(4 + 4 + 3), concurrency=4)
        await self.drained(11)
        if prefetches(proxy)[1] == 8 and not releases(proxy):  # On a very busy machine, the jobs do not wait.
            self.assertIn("other task", self.runs[self.runs.index(8) : self.runs.index(9)])

    async def test_a_proxy_with_a_body_limit_does_not_stall_the_worker(self):
        def limit(request):
            return (413, "Too large") if len(request.body.get("acks", []) + carried(request)) > 1 else None

        with self.assertNoLogs("raftqueue", "WARNING"):
            proxy, _ = await self.work_on(range(24), limit, concurrency=8)
            await self.drained(24)
        self.assertTrue(any(limit(request) for request in proxy.sent_to("/leases")))
        self.assertTrue(any(limit(request) for request in proxy.sent_to("/ack")))

    async def test_a_postponed_job_of_an_unknown_type_is_not_pulled_ahead_again_at_once(self):
        proxy = await self.proxy()
        await self.enqueue(type="unknown")
        with self.assertLogs("raftqueue", "WARNING"):
            self.start(self.handle, job_type="known", servers=proxy.url, concurrency=1, pull_ahead=600)
            # The first request checks the cluster version, and never pulls ahead.
            await until(lambda: not all("pullAheadMs" in request.body for request in proxy.sent_to("/leases")[1:]))


class OptionTests(Case):
    async def test_invalid_options_are_rejected(self):
        for options in [{"max_prefetch": -1}, {"max_prefetch": 1.5}, {"pull_ahead": -1}, {"pull_ahead": float("inf")}]:
            with self.subTest(options), self.assertRaises(ValueError):
                raftqueue.Worker(self.queue, **options)
