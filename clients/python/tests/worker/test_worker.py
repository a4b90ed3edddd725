"""Dispatch, outcomes, progress, logs and cancellation."""

import asyncio
import logging
import pickle
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import raftqueue
from tests.support import NEVER_AGAIN, Case, api, carried, new_name, until

app_logger = logging.getLogger("app")
app_logger.setLevel(logging.DEBUG)


class DispatchTests(Case):
    async def test_each_type_has_its_handler(self):
        worker = raftqueue.Worker(self.queue)

        @worker.handler("async")
        async def on_loop(job):
            return threading.current_thread() is threading.main_thread()

        worker.handler("blocking")(lambda job: threading.current_thread() is threading.main_thread())
        worker.handler("wrapped")(lambda job: on_loop(job))
        self.run_worker(worker)
        results = [await self.result(await self.enqueue(type=name)) for name in ("async", "blocking", "wrapped")]
        self.assertEqual([True, False, True], results)

    async def test_an_unknown_type_is_released_and_a_missing_one_goes_to_the_only_handler(self):
        unknown = await self.enqueue(type="other", max_attempts=1)
        with self.assertLogs("raftqueue", logging.WARNING) as logs:
            self.start(lambda job: "handled", job_type="known")
            self.assertEqual("handled", await self.result(await self.enqueue()))
            job = await self.job_where(
                unknown, lambda job: job["state"] == "scheduled" and job["attempts"][0].get("count", 0) > 1
            )
        self.assertEqual((0, "The worker has no handler for jobs of type other."), (job["attempt"], job["attempts"][0]["reason"]))
        self.assertEqual(1, sum("of type other" in line for line in logs.output))

    async def test_queues_of_several_shards(self):
        queues = [new_name() for _ in range(16)]
        for subscription in (queues, dict.fromkeys(queues, 2)):
            worker = self.start(lambda job: job.queue, subscription)
            jobs = await asyncio.gather(*(self.client.enqueue(queue) for queue in queues))
            self.assertEqual(queues, await asyncio.gather(*(self.result(job.id) for job in jobs)))
            worker.stop()
            await self.running

    async def test_no_more_jobs_are_leased_than_can_run_and_outcomes_are_batched(self):
        proxy, started, proceed = await self.proxy(), [], asyncio.Event()

        async def handle(job):
            started.append(job)
            job.log("started")
            await proceed.wait()

        jobs = await self.client.enqueue_many(self.queue, [raftqueue.NewJob() for _ in range(7)])
        self.start(handle, servers=proxy.url, concurrency=3, lease=600)
        await until(lambda: proxy.sent_to("/extend"))
        self.assertEqual((3, 3), (len(started), api("GET", f"queues/{self.queue}")["counts"]["leased"]))
        proceed.set()
        await asyncio.gather(*(self.result(job.id) for job in jobs))
        self.assertEqual(3, len(carried(proxy.sent_to("/leases")[1])))

    async def test_a_handler_gets_results_that_did_not_fit_into_the_lease(self):
        token = api("POST", "tokens", {"name": new_name(), "roles": ["work"], "queues": [self.queue]})["token"]
        self.start(lambda job: [len(item.result) for item in job.dependencies] or "x" * 1_000_000, token=token, lease=600)
        parts = await asyncio.gather(*(self.enqueue() for _ in range(9)))
        self.assertEqual([1_000_000] * 9, await self.result(await self.enqueue(depends_on=parts)))


class OutcomeTests(Case):
    async def test_a_job_is_retried_rescheduled_and_fails_permanently(self):
        follow_ups, fences = new_name(), []

        def handle(job):
            fences.append(job.fence)
            job.then(follow_ups, [job.runs, job.attempt])
            if job.payload == "last":
                raise raftqueue.PermanentError("The account is closed.")
            if job.attempt == 1:
                # A process pool pickles the exceptions of its calls.
                raise pickle.loads(pickle.dumps(raftqueue.RetryError("Busy.", delay=timedelta(milliseconds=1))))
            return raftqueue.Reschedule(0, payload="last", priority=4)

        self.start(handle, lease=600)
        job = await self.death(await self.enqueue(retry=NEVER_AGAIN))
        self.assertEqual(("The account is closed.", 1, 1, 4), (job.error, job.runs, job.attempt, job.priority))
        self.assertEqual([[0, 2]], await until(lambda: self.payloads(follow_ups)))
        self.assertTrue(fences[0] < fences[1] < fences[2])

    async def test_none_cannot_replace_a_payload(self):
        with self.assertRaisesRegex(TypeError, "cannot replace a payload"):
            raftqueue.Reschedule(0, payload=None)

    async def test_a_task_group_does_not_hide_a_permanent_error(self):
        async def fail():
            raise raftqueue.PermanentError("The account is closed.")

        async def handle(job):
            async with asyncio.TaskGroup() as group:
                group.create_task(fail())

        self.start(handle, lease=600)
        job = await self.job_where(await self.enqueue(retry=NEVER_AGAIN), lambda job: "error" in job)
        self.assertEqual(("dead", "The account is closed."), (job["state"], job["error"]))

    async def test_any_exception_or_invalid_outcome_fails_only_the_attempt(self):
        def throw(error):
            raise error

        cases = {
            "KeyError: 'to'\nTraceback": lambda job: {}["to"],
            "SystemExit": lambda job: sys.exit(1),
            "StopIteration": lambda job: next(iter([])),
            "CancelledError": lambda job: throw(asyncio.CancelledError()),
            "ValueError: \\ud800": lambda job: throw(ValueError("\ud800")),
            "delayMs": lambda job: throw(raftqueue.RetryError("Later.", timedelta(days=100_000))),
            "not valid JSON": lambda job: object(),
            "priority": lambda job: job.then(self.queue, priority=10),
        }
        self.start(lambda job: cases[job.payload](job), lease=600)
        ids = await asyncio.gather(*(self.enqueue(text, max_attempts=1) for text in cases))
        for text, job_id in zip(cases, ids, strict=True):
            self.assertIn(text, (await self.death(job_id)).error)

    async def test_a_rejected_result_or_an_invalid_follow_up_is_not_retried(self):
        deep = []
        for _ in range(300):
            deep = [deep]
        results = {"large": "x" * 2_000_000, "larger than a request": "x" * 9_000_000, "deep": deep, "valid": 1}

        def handle(job):
            name, priority = job.payload
            if priority is not None:
                job.then(self.queue + "-next", priority=priority)
            return results[name]

        self.start(handle, lease=600)
        for name, priority in [*((name, priority) for name in list(results)[:-1] for priority in (None, 1)), ("valid", 10)]:
            with self.subTest(name, priority=priority):
                job = await self.death(await self.enqueue([name, priority], max_attempts=2, retry=raftqueue.Backoff("fixed", 0)))
                self.assertEqual(1, job.attempt, job.error)
                self.assertIn("rejected", job.error)

    async def test_a_long_chained_traceback_keeps_the_frame_of_the_handler(self):
        def library(depth, error):
            return recurse(depth - 1, error) if depth else error()

        def recurse(depth, error):
            return library(depth, error)

        def translate():
            try:
                library(50, lambda: 1 / 0)
            except ZeroDivisionError as error:
                raise ConnectionError("Unreachable.") from error

        def charge_card(job):
            library(job.payload, translate)

        self.start(charge_card)
        for depth in (0, 50):
            error = (await self.death(await self.enqueue(depth, max_attempts=1))).error
            self.assertRegex(
                error,
                r"(?s)^ConnectionError: Unreachable.\nTraceback.*ZeroDivisionError.*direct cause.*in charge_card.*Unreachable.$",
            )


class RunningTests(Case):
    async def test_a_blocked_thread_keeps_its_lease_and_reports_progress_until_it_is_cancelled(self):
        def handle(job):
            job.set_progress({"percent": 50})
            while True:
                time.sleep(0.02)
                job.raise_if_cancelled()

        job_id = await self.enqueue(retry=NEVER_AGAIN)
        self.start(handle, lease=6)
        job = await self.job_where(job_id, lambda job: job.get("progress") == {"percent": 50} and "lease" in job)
        await self.job_where(job_id, lambda later: "lease" in later and later["lease"]["expiresAt"] > job["lease"]["expiresAt"])
        await self.client.cancel_job(job_id)
        with self.assertRaises(raftqueue.JobCancelledError):
            await self.result(job_id)

    async def test_a_cancel_request_interrupts_a_coroutine_despite_oversized_progress(self):
        jobs = []

        async def handle(job):
            job.set_progress("x" * 5000)
            jobs.append(job)
            await asyncio.Event().wait()

        job_id = await self.enqueue()
        self.start(handle, lease=600)
        await until(lambda: jobs)
        await self.client.cancel_job(job_id)
        await self.job_where(job_id, lambda job: job["state"] == "cancelled")

    async def test_handlers_that_occupy_the_default_executor_do_not_keep_the_worker_from_connecting(self):
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
        proxy, proceed = await self.proxy(), threading.Event()  # The proxy closes every connection after one request.

        async def handle(job):
            job.set_progress("waiting")
            await asyncio.to_thread(proceed.wait)

        job_id = await self.enqueue()
        self.start(handle, servers=proxy.url.replace("127.0.0.1", "localhost"), lease=600)
        self.addCleanup(proceed.set)
        await self.job_where(job_id, lambda job: "progress" in job)

    async def test_each_job_gets_its_own_log_records(self):
        both_running = asyncio.Barrier(2)

        async def on_loop(job):
            await both_running.wait()
            app_logger.info("on the loop: %s", job.payload)
            app_logger.debug("too verbose")
            await asyncio.to_thread(job.log, "direct", "error")

        def in_thread(job):
            app_logger.warning("in a thread: %s", job.payload)
            return on_loop(job)

        self.start(in_thread, lease=600)
        for name, job_id in [(name, await self.enqueue(name)) for name in "ab"]:
            await self.result(job_id)
            lines = [(line.level, line.message) for line in (await self.client.get_job_log(job_id)).lines]
            self.assertEqual([("warning", f"in a thread: {name}"), ("info", f"on the loop: {name}"), ("error", "direct")], lines)

    async def test_the_newest_lines_and_the_last_progress_are_kept(self):
        async def handle(job):
            for number in range(100):
                job.log(f"{number} " + "x" * 2000)
                job.set_progress(number)

        self.start(handle, lease=600)
        await self.result(job_id := await self.enqueue())
        lines = (await self.client.get_job_log(job_id)).lines
        self.assertIn("lines were dropped", lines[0].message)
        self.assertEqual(("99", 99), (lines[-1].message[:2], (await self.client.get_job(job_id)).progress))

    async def test_a_stopping_worker_finishes_running_jobs_and_takes_no_new_ones(self):
        jobs, proceed = [], asyncio.Event()

        async def handle(job):
            jobs.append(job)
            await proceed.wait()

        running = await self.enqueue()
        worker = self.start(handle, lease=600, grace_period=600, concurrency=1)
        await until(lambda: jobs)
        worker.stop()
        waiting = await self.enqueue()
        jobs[0].set_progress("stopping")
        await self.job_where(running, lambda job: "progress" in job)
        proceed.set()
        await self.running
        self.assertEqual(["succeeded", "ready"], [(await self.client.get_job(job_id)).state for job_id in (running, waiting)])
        self.assertFalse(api("GET", f"jobs/{waiting}").get("attempts"))
