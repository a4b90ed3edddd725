"""Steps and cursors: what they store, and how a run that uses them ends."""

import asyncio
import contextlib
import time

import raftqueue
from tests.steps.step_support import AT_ONCE
from tests.support import NEVER_AGAIN, PATIENCE_SECONDS, Case, api, first, new_name, until


def stored(job_id):
    return api("GET", f"jobs/{job_id}").get("resumeState")


async def fail_beside(work, job):
    await asyncio.gather(work, job.step_async("bad", int, "not a number"))


class StepTests(Case):
    async def test_a_retry_skips_the_finished_steps_and_continues_at_the_cursor(self):
        calls, seen = [], []

        def handle(job):
            pair = job.step("pair", lambda second: calls.append("pair") or ([1], second), second=2)
            pair[0].append("changed by the handler")
            job.step("nothing", calls.append, "nothing")
            seen.append((pair, stored(job.id)))
            cursor = job.cursor("pair", 0)
            while cursor.value < 4:
                calls.append(cursor.value)
                cursor.advance(cursor.value + 1)
                if cursor.value == 2:
                    raise OSError

        self.start(handle)
        await self.result(job_id := await self.enqueue(retry=AT_ONCE))
        self.assertEqual(["pair", "nothing", 0, 1, 2, 3], calls)
        pair, steps = [[1, "changed by the handler"], 2], {"steps": {"pair": [[1], 2], "nothing": None}}
        self.assertEqual([(pair, steps), (pair, steps | {"cursors": {"pair": 2}})], seen)
        self.assertIsNone(stored(job_id))

    async def test_only_a_new_step_or_a_moved_cursor_resets_the_failures(self):
        def handle(job):
            job.step(f"step {min(job.attempt, 2)}", int)
            job.cursor("row", 0).advance(0 if job.attempt < 3 else 1)
            raise OSError

        self.start(handle)
        job = await self.death(await self.enqueue(retry=AT_ONCE, max_attempts=2))
        self.assertEqual(4, job.attempt)
        self.assertEqual(2, job.failures)

    async def test_concurrent_steps_are_all_stored_despite_failed_requests(self):
        proxy, calls = await self.proxy(first("/extend", "lose", (503, {"code": "no_leader"}))), []

        async def square(number):
            calls.append(number)
            return number * number

        async def handle(job):
            on_loop = [job.step_async(f"loop {number}", square, number) for number in range(3)]
            in_threads = [asyncio.to_thread(job.step, f"thread {number}", calls.append, number) for number in range(3, 6)]
            results = await asyncio.gather(*on_loop, *in_threads)
            if job.attempt == 1 and len(stored(job.id)["steps"]) == 6:
                raise OSError
            return job.attempt, results

        self.start(handle, servers=proxy.url)
        self.assertEqual([2, [0, 1, 4, None, None, None]], await self.result(await self.enqueue(retry=AT_ONCE)))
        self.assertEqual(list(range(6)), sorted(calls))

    async def test_a_step_in_progress_is_stored_and_none_begins_after_a_concurrent_one_fails(self):
        calls = []

        async def slow(job):
            return [(await self.client.get_job(job.id)).state for _ in range(3)][-1]

        async def both(job):
            await job.step_async("slow", slow, job)
            await job.step_async("next", calls.append, "next")

        self.start(lambda job: fail_beside(both(job), job))
        job = await self.job_where(await self.enqueue(retry=NEVER_AGAIN), lambda job: job["state"] == "scheduled")
        self.assertEqual(({"slow": "leased"}, []), (job["resumeState"]["steps"], calls))
        self.assertIn("ValueError", job["attempts"][0]["error"])

    async def test_a_step_that_outlasts_a_failed_handler_ends_when_the_job_is_cancelled(self):
        self.start(lambda job: fail_beside(job.step_async("endless", asyncio.Event().wait), job), lease=3)
        job_id = await self.enqueue(max_attempts=1)
        await self.job_where(job_id, lambda job: job["attempt"])
        await self.client.cancel_job(job_id)
        await self.job_where(job_id, lambda job: job["state"] == "cancelled")

    async def test_a_cursor_is_stored_in_the_background_and_not_for_each_position(self):
        async def handle(job):
            cursor = job.cursor("row", 0)
            for row in range(1000):
                cursor.advance(row)
            await until(lambda: stored(job.id))
            return stored(job.id)

        proxy = await self.proxy()
        self.start(handle, servers=proxy.url, lease=600)
        self.assertEqual({"cursors": {"row": 999}}, await self.result(await self.enqueue()))
        self.assertEqual(1, len(proxy.sent_to("/extend")))

    async def test_no_step_follows_one_that_finds_the_lease_lost_or_the_job_cancelled(self):
        endings = []

        def handle(job):
            try:
                job.step("cancel", api, "DELETE", f"jobs/{job.id}?force={job.payload}")
                job.step("next", endings.append, "ran")
            except BaseException as error:
                endings.append(type(error))
                raise

        self.start(handle, lease=600)
        await self.enqueue_all(["true", "false"])
        await until(lambda: len(endings) == 2)
        self.assertEqual([asyncio.CancelledError] * 2, endings)

    async def test_a_mistake_makes_the_job_dead_even_if_the_handler_catches_it(self):
        def nested(depth):
            return [nested(depth - 1)] if depth else 0

        mistakes = {
            "step name 'good' is used twice": lambda job: job.step("good", int),
            "cursor name 'a' is used twice": lambda job: [job.cursor("a", 0) for _ in range(2)],
            "wait name 'a' is used twice": lambda job: [job.wait_for_jobs("a", []) for _ in range(2)],
            "must be a string": lambda job: job.step(1, int),
            "step 'a' is not valid JSON": lambda job: job.step("a", object),
            "With the step 'a'": lambda job: job.step("a", lambda: "é" * 2**19),
            "With the cursor 'a'": lambda job: [cursor := job.cursor("a", 0), cursor.advance(""), cursor.advance("x" * 2**20)],
            "Call job.then after the step": lambda job: job.step("a", job.then, job.queue),
            "The resume state was rejected": lambda job: job.step("a", nested, 300),
        }

        def handle(job):
            job.step("good", int)
            with contextlib.suppress(raftqueue.PermanentError):
                mistakes[job.payload](job)

        self.start(handle)
        for message, job_id in zip(mistakes, await self.enqueue_all(mistakes, retry=NEVER_AGAIN), strict=True):
            with self.subTest(message):
                job = await self.death(job_id)
                self.assertIn(message, job.error)
                self.assertEqual({"good": 0}, job.resume_state["steps"])

    async def test_the_extension_after_a_rejected_state_has_no_field_of_that_state(self):
        proxy, result = await self.proxy(), []
        for _ in range(300):
            result = [result]
        self.start(lambda job: job.step("a", lambda: result), servers=proxy.url)
        await self.death(await self.enqueue())
        rejected, repeated = (request.body["extends"][0] for request in proxy.sent_to("/extend")[-2:])
        self.assertIn("resumeState", rejected)
        self.assertEqual({"token", "leaseMs"}, set(repeated) - {"logs"})

    async def test_a_blocking_step_on_the_event_loop_and_a_step_in_a_batch_are_errors(self):
        async def blocking(job):
            job.step("a", int)

        worker = raftqueue.Worker(self.queue)
        worker.handler("blocking")(blocking)
        worker.batch_handler("batch", max_size=1)(lambda jobs: [jobs[0].step("a", int)])
        self.run_worker(worker)
        self.assertIn("would block", (await self.death(await self.enqueue(type="blocking"))).error)
        self.assertIn("batch handler", (await self.death(await self.enqueue(type="batch", max_attempts=1))).error)


class ShutdownTests(Case):
    async def state_after_stop(self, handler):
        """Runs one job, whose handler calls `self.worker.stop`, and checks that it is released without a failure."""
        self.queue = new_name()
        job_id = await self.enqueue()
        with self.assertNoLogs("raftqueue", "WARNING"):
            self.worker = self.start(handler, lease=600, grace_period=600)
            await asyncio.wait_for(self.running, PATIENCE_SECONDS)
        job = await self.client.get_job(job_id)
        self.assertEqual(("ready", 0), (job.state, job.attempt))
        return job.resume_state

    async def test_the_step_in_progress_is_stored_and_the_next_one_does_not_start(self):
        def handle(job):
            job.step("first", self.worker.stop)
            with contextlib.suppress(raftqueue.JobSuspended):
                job.step("second", int)
            return "This result is ignored."

        self.assertEqual({"steps": {"first": None}}, await self.state_after_stop(handle))

    async def test_a_loop_stops_at_its_cursor_and_its_step_is_unfinished_even_if_it_catches_that(self):
        def loop(job):
            cursor = job.cursor("row", 0)
            with contextlib.suppress(raftqueue.JobSuspended):
                for row in range(10):
                    if row == 3:
                        self.worker.stop()
                    cursor.advance(row + 1)

        state = await self.state_after_stop(lambda job: job.step("loop", loop, job))
        self.assertEqual({"cursors": {"row": 4}}, state)

    async def test_a_concurrent_step_finishes_before_the_job_is_released(self):
        async def in_task_group(*coroutines):
            async with asyncio.TaskGroup() as group:
                for coroutine in coroutines:
                    group.create_task(coroutine)

        for combine in (asyncio.gather, in_task_group):

            async def handle(job, combine=combine):
                began, suspended = asyncio.Event(), asyncio.Event()

                async def slow():
                    began.set()
                    await suspended.wait()
                    for _ in range(20):  # Lets the suspension reach the handler and the worker.
                        await asyncio.sleep(0)
                    return "finished"

                async def stop():
                    await began.wait()
                    self.worker.stop()
                    suspended.set()
                    job.cursor("row", 0).advance(1)

                await combine(job.step_async("slow", slow), stop())

            with self.subTest(combine.__name__):
                self.assertEqual({"steps": {"slow": "finished"}, "cursors": {"row": 1}}, await self.state_after_stop(handle))

    async def test_a_step_that_returns_early_after_the_grace_period_is_not_stored(self):
        def handle(job):
            def work():
                job.cursor("row", 0).advance(1)
                self.running.get_loop().call_soon_threadsafe(self.worker._state.end_grace_period)
                while not job.cancelled:
                    time.sleep(0.01)

            job.step("work", work)

        self.assertEqual({"cursors": {"row": 1}}, await self.state_after_stop(handle))
