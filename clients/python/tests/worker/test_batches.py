"""Batch handlers."""

import asyncio
import concurrent.futures
import threading

import raftqueue
from tests.support import NEVER_AGAIN, Case, api, new_name, until


class BatchTests(Case):
    def start_batches(self, function, max_size, max_wait=3600, **options):
        worker = raftqueue.Worker(self.queue, **{"lease": 600, **options})
        worker.batch_handler(max_size=max_size, max_wait=max_wait)(function)
        return self.run_worker(worker)

    async def all_leased(self, ids):
        """Returns when the worker has extended the leases, which shows that the jobs have joined a batch."""
        for job_id in ids:
            first = (await self.job_where(job_id, lambda job: "lease" in job))["lease"]["expiresAt"]
            await self.job_where(job_id, lambda job, first=first: "lease" in job and job["lease"]["expiresAt"] > first)

    async def test_full_batches_do_not_wait_and_a_plain_function_uses_one_thread_for_each(self):
        calls, before = [], threading.active_count()
        await self.enqueue_all(range(120))
        self.start_batches(lambda jobs: calls.append(([job.payload for job in jobs], threading.active_count())), 40)
        await until(lambda: api("GET", f"queues/{self.queue}")["counts"]["succeeded"] == 120)
        self.assertEqual([40] * 3, [len(payloads) for payloads, _ in calls])
        self.assertEqual(list(range(120)), sorted(payload for payloads, _ in calls for payload in payloads))
        self.assertLess(max(threads for _, threads in calls), before + 10)

    async def test_an_ordered_handler_returns_too_few_entries_only_after_an_error(self):
        ids = await self.enqueue_all([1, 2], max_attempts=1)
        worker = raftqueue.Worker(self.queue)
        worker.batch_handler(max_size=2, ordered=True)(lambda jobs: ["summary"])
        self.run_worker(worker)
        for job_id in ids:
            await self.death(job_id)

    async def test_more_ordered_types_than_a_lease_request_can_name(self):
        worker = raftqueue.Worker(self.queue)
        worker.handler("ordinary")(lambda job: None)
        for number in range(101):
            worker.batch_handler(f"type-{number:03}", max_size=1, ordered=True)(lambda jobs: ["done"])
        self.run_worker(worker)
        self.assertEqual("done", await self.result(await self.enqueue(1, type="type-100", group="customer")))

    async def test_the_last_retry_of_a_job_runs_alone(self):
        def handle(jobs):
            if any(job.payload == "bad" for job in jobs):
                raise raftqueue.RetryError("A job is bad.", 0.001)

        bad, *others = await self.enqueue_all(["bad", 1, 2], max_attempts=2)
        self.start_batches(handle, 3)
        await self.death(bad)
        self.assertEqual([None, None], [await self.result(job_id) for job_id in others])

    async def test_each_job_of_a_partial_batch_has_its_own_outcome(self):
        follow_ups = new_name()

        async def handle(jobs):
            for job in jobs:
                job.log(f"line {job.payload}")
                job.set_progress(job.payload)
                job.then(follow_ups, job.payload)
            errors = [raftqueue.PermanentError("Broken."), raftqueue.RetryError("Later.", 3600), KeyError("to")]
            return ["result", raftqueue.Reschedule(3600), *errors, object()]

        ids = await self.enqueue_all(range(6), retry=NEVER_AGAIN)
        self.start_batches(handle, 10, max_wait=0.01)
        jobs = [await self.job_where(job_id, lambda job: job["state"] not in ("ready", "leased")) for job_id in ids]
        self.assertEqual(["succeeded", "scheduled", "dead", "scheduled", "scheduled", "dead"], [job["state"] for job in jobs])
        self.assertEqual(("result", 0, 1), (jobs[0]["result"], jobs[0]["progress"], jobs[1]["runs"]))
        self.assertEqual(["Broken.", "Later.", "KeyError: 'to'"], [job["error"] for job in jobs[2:5]])
        self.assertIn("not valid JSON", jobs[5]["error"])
        self.assertEqual(["line 3"], [line.message for line in (await self.client.get_job_log(ids[3])).lines])
        self.assertEqual([0, 1], sorted(await until(lambda: len(found := self.payloads(follow_ups)) >= 2 and found)))

    async def test_an_exception_or_a_malformed_return_value_fails_all_jobs(self):
        cases = {"KeyError: 'to'": lambda: {}["to"], "returned 1 entries": lambda: [1], "of type str": lambda: "ab"}
        self.start_batches(lambda jobs: cases[jobs[0].payload](), 2)
        for text in cases:
            errors = [(await self.death(job_id)).error for job_id in await self.enqueue_all([text] * 2, max_attempts=1)]
            self.assertIn(text, errors[0])
            self.assertEqual(errors[0], errors[1])
            self.assertNotIn("_batch_handler", errors[0])

    async def test_a_stopping_worker_makes_the_call_at_once(self):
        ids = await self.enqueue_all([1, 2])
        worker = self.start_batches(lambda jobs: [len(jobs)] * len(jobs), 3, lease=2, grace_period=3600)
        await self.all_leased(ids)
        worker.stop()
        await self.running
        self.assertEqual([2, 2], [await self.result(job_id) for job_id in ids])

    async def test_a_job_that_is_cancelled_or_loses_its_lease_leaves_the_open_batch(self):
        cancelled, lost, kept = await self.enqueue_all(["cancelled", "lost", "kept"])
        with self.assertLogs("raftqueue", "WARNING") as logs:
            self.start_batches(lambda jobs: [[job.payload for job in jobs]] * len(jobs), 4, lease=2)
            await self.job_where(kept, lambda job: "lease" in job)
            await self.client.cancel_job(cancelled)
            await self.client.cancel_job(lost, force=True)
            await self.job_where(cancelled, lambda job: job["state"] == "cancelled")
            await until(lambda: any(f"job {lost} is asked to stop" in line for line in logs.output))
        await self.enqueue_all([1, 2, 3])
        self.assertEqual(["kept", 1, 2, 3], await self.result(kept))

    async def test_a_call_continues_if_only_some_of_its_jobs_are_cancelled(self):
        calls = []

        async def handle(jobs):
            calls.append(jobs)
            await until(lambda: jobs[0].cancelled)
            await asyncio.sleep(0.01)
            return [job.cancelled for job in jobs]

        ids = await self.enqueue_all([1, 2])
        self.start_batches(handle, 2, lease=2)
        await until(lambda: calls)
        await self.client.cancel_job(ids[0])
        self.assertEqual([True, False], [await self.result(job_id) for job_id in ids])

    async def test_the_end_of_the_grace_period_cancels_the_call_and_releases_its_jobs(self):
        events, proceed = [], threading.Event()
        self.addCleanup(proceed.set)

        async def on_loop(jobs):
            try:
                events.append("started")
                await asyncio.Event().wait()
            finally:
                events.append("cancelled")

        def in_thread(jobs):
            events.append("started")
            proceed.wait()

        ids = await self.enqueue_all([1, 2])
        for function, expected in [(on_loop, ["started", "cancelled"]), (in_thread, ["started"])]:
            events.clear()
            worker = self.start_batches(function, 2, grace_period=0)
            await until(lambda: events)
            worker.stop()
            await self.running
            jobs = [await self.client.get_job(job_id) for job_id in ids]
            self.assertEqual((expected, [("ready", 0)] * 2), (events, [(job.state, job.attempt) for job in jobs]))

    async def test_each_handler_has_its_own_batch(self):
        worker = raftqueue.Worker(self.queue, lease=600)
        for name in "ab":
            worker.batch_handler(name, max_size=2, max_wait=3600)(lambda jobs: ["".join(job.type for job in jobs)] * 2)
        worker.handler("c")(lambda job: "c")
        jobs = await self.client.enqueue_many(self.queue, [raftqueue.NewJob(type=name) for name in "abcab"])
        self.run_worker(worker)
        self.assertEqual(["aa", "bb", "c", "aa", "bb"], [await self.result(job.id) for job in jobs])

    async def test_a_permanent_error_of_a_call_kills_only_the_job_that_causes_it(self):
        def in_thread(jobs):
            for job in jobs:
                job.then(job.queue, f"after {job.payload}", delay=3600)
                if job.payload == "bad":
                    raise raftqueue.PermanentError("Broken.")
            return [job.attempt for job in jobs]

        async def on_loop(jobs):
            async with asyncio.TaskGroup() as group:
                call = group.create_task(asyncio.to_thread(in_thread, jobs))
            return call.result()

        for function, middleware in [(in_thread, []), (on_loop, [raftqueue.Middleware()]), (lambda jobs: on_loop(jobs), [])]:
            self.queue = new_name()
            first, bad, last = await self.enqueue_all(["a", "bad", "b"])
            self.start_batches(function, 3, middleware=middleware)
            self.assertEqual(
                [1, 1, "Broken."], [await self.result(first), await self.result(last), (await self.death(bad)).error]
            )
            self.assertCountEqual(["after a", "after b"], self.payloads()[3:])

    async def test_a_discarded_call_cannot_add_follow_ups_later(self):
        discarded = []

        def handle(jobs):
            if len(jobs) > 1:
                discarded.extend(jobs)
                raise raftqueue.PermanentError
            for job in discarded:  # The other branches of a failed `gather` continue.
                job.then(job.queue, "stale", delay=3600)
            jobs[0].then(self.queue, "kept", delay=3600)
            jobs[0].set_progress(100)

        self.start_batches(handle, 2)
        for job_id in await self.enqueue_all([1, 2]):
            await self.result(job_id)
            self.assertEqual(100, (await self.client.get_job(job_id)).progress)
        self.assertEqual([1, 2, "kept", "kept"], self.payloads())

    async def test_an_entry_that_was_not_awaited_is_no_success(self):
        async def handle(jobs):
            return [asyncio.create_task(asyncio.sleep(0)), concurrent.futures.Future()]

        self.start_batches(handle, 2)
        for job_id in await self.enqueue_all([1, 2]):
            self.assertIn("Await it", (await self.death(job_id)).error)

    async def test_open_batches_do_not_wait_for_slots_that_they_hold(self):
        for concurrency, types, size in [(None, "ab" * 10, 10), (10, "a" * 6 + "b" * 4, 6)]:
            with self.subTest(concurrency):
                worker = raftqueue.Worker(queue := new_name(), lease=600, concurrency=concurrency)
                for name in "ba":
                    worker.batch_handler(name, max_size=10, max_wait=3600)(lambda jobs: [len(jobs)] * len(jobs))
                jobs = await self.client.enqueue_many(queue, [raftqueue.NewJob(type=name) for name in types])
                self.run_worker(worker)
                self.assertEqual(size, await self.result(jobs[0].id))

    async def test_invalid_options_are_rejected(self):
        worker = raftqueue.Worker(self.queue, concurrency=99)
        for options in [{}, {"max_size": 0}, {"max_size": 1.5}, {"max_size": 1, "max_wait": -1}]:
            with self.subTest(options), self.assertRaises(ValueError):
                worker.batch_handler(**options)
