"""No step that was called is lost, or fails or hangs silently."""

import asyncio
import contextvars
import threading
from concurrent.futures import ThreadPoolExecutor, as_completed
from unittest import mock

from raftqueue import PermanentError, Snooze, StepError, Worker
from tests.steps.step_support import StepCase
from tests.support import api, new_name, until


def lines_of(job_id, level):
    return "\n".join(line["message"] for line in api("GET", f"jobs/{job_id}/logs")["logs"] if line["level"] == level)


class CalledStepTests(StepCase):
    async def forget(self, job, *errors, iterations=0):
        """Starts a step that is never awaited, and that ends after a quicker one."""
        is_overtaken = asyncio.Event()

        async def mail():
            await is_overtaken.wait()
            await asyncio.sleep(0.05)
            self.act("mail", *errors)

        async def branch():
            for _ in range(iterations):
                await asyncio.sleep(0)
            await job.step_async("mail", mail)

        self.forgotten = asyncio.create_task(branch())
        await self.step_async(job, "quick")
        is_overtaken.set()

    async def test_an_unawaited_step_is_retried_before_the_job_succeeds_or_sleeps(self):
        for seconds, iterations in [(0, 0), (0.001, 0), (0, 3)]:

            async def handle(job, seconds=seconds, iterations=iterations):
                await self.forget(job, OSError(), iterations=iterations)
                await job.sleep_async("pause", seconds)
                return job.attempt

            with self.subTest(seconds=seconds, iterations=iterations):
                self.assertEqual(2, await self.result(await self.begin(handle)))
                self.assertEqual(["quick", "mail", "mail"], self.effects)

    async def test_the_worker_logs_the_final_error_of_an_unawaited_step(self):
        for errors in ([PermanentError("down")], [OSError("down")] * 2):
            with self.assertLogs("raftqueue", "WARNING") as logs:
                await self.result(await self.begin(lambda job, errors=errors: self.forget(job, *errors), max_attempts=2))
            self.assertRegex("\n".join(logs.output), '"mail" failed permanently.*down')

    async def test_a_step_after_a_late_race_is_replayed_or_named(self):
        async def race(job):
            is_decided = asyncio.Event()
            slow = asyncio.create_task(job.step_async("slow", is_decided.wait))
            fast = asyncio.create_task(self.step_async(job, "fast"))
            await (slow if job.resume_state else asyncio.sleep(0))  # Other work, which outlasts a replay but not a body.
            await asyncio.wait([slow, fast], return_when=asyncio.FIRST_COMPLETED)
            is_decided.set()
            return "slow" if slow.done() else "fast"

        async def handle(job, winner):
            await self.step_async(job, f"order {await winner}")
            await job.sleep_async("pause", 0.001)

        await self.result(job_id := await self.begin(lambda job: handle(job, job.step_async("race", race, job))))
        self.assertEqual(("", ["fast", "order fast"]), (lines_of(job_id, "warning"), self.effects))
        await self.result(job_id := await self.begin(lambda job: handle(job, race(job))))
        self.assertIn('without replaying these stored steps: "order fast".', lines_of(job_id, "warning"))

    async def test_a_step_that_was_not_replayed_is_named_unless_a_cursor_contains_it(self):
        def handle(job):
            if job.resume_state:
                return None
            self.step(job, "gone")
            cursor = job.cursor("rows", 0)
            self.step(job, f"row {cursor.value}")
            cursor.advance(1)
            return Snooze(0.001)

        await self.result(job_id := await self.begin(handle))
        self.assertIn('stored steps: "gone".', lines_of(job_id, "warning"))

    async def test_a_plain_handler_may_use_a_pool_only_inside_a_step(self):
        def render(job):
            with ThreadPoolExecutor() as pool:
                futures = [pool.submit(contextvars.copy_context().run, self.step, job, letter) for letter in "abcde"]
                return [future.result() for future in as_completed(futures)]

        def send(job, letters):
            for position, letter in enumerate(letters):
                job.step(f"send {position}", self.act, letter.upper())
                job.sleep(f"pause {position}", 0.001)

        await self.result(await self.begin(lambda job: send(job, job.step("render", render, job))))
        self.assertCountEqual("abcdeABCDE", self.effects)
        await self.expect_rejections(("another thread.*pool.map", lambda job: send(job, render(job))))
        self.assertEqual([], self.effects)

    async def test_a_body_that_ignores_its_timeout_is_reported_and_delays_compensation(self):
        self.enterContext(mock.patch("raftqueue._leasing.stuck_watch.STUCK_SECONDS", 0.05))
        may_end = threading.Event()
        self.addCleanup(may_end.set)

        def blocking(job):
            try:
                job.with_step_options(timeout=0.001, attempts=1).step("deaf", may_end.wait)
            except StepError as error:
                self.step(job, error.type)

        async def deaf():
            try:
                await asyncio.Event().wait()
            finally:
                await until(may_end.is_set)

        async def on_loop(job):
            try:
                await job.with_step_options(timeout=0.001, attempts=1).step_async("deaf", deaf)
            except StepError as error:
                await self.step_async(job, error.type)

        for handler in (blocking, on_loop):
            may_end.clear()
            self.queue, self.effects = new_name(), []
            worker, job_id = self.start(handler, lease=600), await self.enqueue()
            self.assertIn('"deaf" is still running', await until(lambda job_id=job_id: lines_of(job_id, "error")))
            self.assertEqual(([job_id], []), ([job.id for job in worker.stuck_jobs], self.effects))
            may_end.set()
            await self.result(job_id)
            self.assertEqual(((), ["TimeoutError"]), (worker.stuck_jobs, self.effects))

    async def test_compensation_waits_for_the_thread_of_a_step_that_timed_out(self):
        may_end, worker, executor = threading.Event(), Worker(self.queue), ThreadPoolExecutor(1)

        def charge():
            may_end.wait()
            self.act("charge", OSError())

        async def in_executor(function):
            """The second call waits for the only thread, so the timeout must still cancel it."""
            await asyncio.gather(*(asyncio.get_running_loop().run_in_executor(executor, function) for _ in range(2)))

        @worker.handler()
        async def handle(job):
            inner = (job.step_async, "inner") if job.payload == "nested" else ()
            in_thread = in_executor if job.payload == "executor" else asyncio.to_thread
            try:
                await job.with_step_options(timeout=0.5, attempts=1).step_async("charge", *inner, in_thread, charge)
            except StepError as error:
                await self.step_async(job, error.type)

        self.effects = []
        threading.Thread(target=lambda: asyncio.run(worker.run_async()), daemon=True).start()
        self.addCleanup(worker.stop)
        self.addCleanup(may_end.set)
        ids = [await self.enqueue(payload) for payload in ("direct", "nested", "executor")]
        await until(lambda: self.effects or len(worker.stuck_jobs) == len(ids))
        self.assertEqual([], self.effects)
        may_end.set()
        for job_id in ids:
            await self.result(job_id)
        self.assertCountEqual(["charge", "TimeoutError"] * 3, self.effects)

    async def test_a_blocking_step_rejects_a_coroutine_function(self):
        await self.expect_rejections(("'nap' returned a coroutine.*step_async", lambda job: job.step("nap", asyncio.sleep, 0)))

    async def test_a_call_without_await_makes_the_job_dead(self):
        def forgetting(call):
            async def handle(job):
                call(job)
                await self.step_async(job, "next")

            return "_async.'a'.* never awaited", handle

        def plain(job):
            self.step_async(job, "a")

        await self.expect_rejections(
            forgetting(lambda job: job.step_async("a", int)),
            forgetting(lambda job: job.with_step_options(attempts=1).step_async("a", int)),
            forgetting(lambda job: job.sleep_async(name="a", duration=1)),
            forgetting(lambda job: job.wait_for_jobs_async("a", [])),
            forgetting(lambda job: job.create_external_async("a")),
            ("never awaited", plain),
            ("never awaited", lambda job: job.wait_for_jobs("wait", lambda: plain(job) or [])),
        )

    async def test_a_retry_does_not_skip_the_code_that_lacked_an_await(self):
        async def send(job):
            call = self.step_async(job, "mail")
            if "fixed" in self.effects:
                await call

        async def loop(job):
            cursor = job.cursor("rows", 0)
            if cursor.value == 0:
                await send(job)
                cursor.advance(1)

        for handler in (loop, lambda job: job.step_async("outer", send, job)):
            job = await self.death(await self.begin(handler))
            self.act("fixed")
            await self.result(self.retry(job.id))
            self.assertEqual(["fixed", "mail"], self.effects)

    async def test_a_step_waits_for_the_task_that_it_created_last(self):
        async def outer(job):
            self.forgotten = asyncio.create_task(self.step_async(job, "mail", OSError()))

        await self.result(await self.begin(lambda job: job.step_async("outer", outer, job)))
        self.assertEqual(["mail", "mail"], self.effects)

    async def test_a_call_may_be_awaited_later_or_cancelled_before_it_starts(self):
        async def handle(job):
            later = self.step_async(job, "later")
            cursor = job.cursor("rows", 0)
            await asyncio.wait_for(self.step_async(job, f"row {cursor.value}"), 600)
            asyncio.create_task(self.step_async(job, "cancelled")).cancel()
            cursor.advance(1)
            await later
            self.step_async(job, "closed").close()
            asyncio.gather(self.step_async(job, "gathered")).cancel()

        for handler in (handle, lambda job: job.step_async("outer", handle, job)):
            await self.result(await self.begin(handler))
            self.assertEqual(["row 0", "later"], self.effects)

    async def test_the_log_of_a_dead_job_does_not_suggest_remaining_attempts(self):
        with self.assertLogs("raftqueue", "ERROR") as logs:
            await self.death(await self.begin(lambda job: self.step(job, "a", OSError(), OSError()), max_attempts=2))
        self.assertIn("is dead (attempt 2).", logs.output[-1])

    async def test_a_task_group_with_a_semaphore_can_compensate(self):
        async def handle(job):
            semaphore = asyncio.Semaphore(2)

            async def limited(call, *arguments):
                async with semaphore:
                    await call(*arguments)

            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(limited(job.step_async, "slow", asyncio.Event().wait))
                    group.create_task(limited(self.step_async, job, "ship", PermanentError("no address")))
                    group.create_task(limited(self.step_async, job, "queued"))
            except* StepError:
                await self.step_async(job, "undo", OSError())

        await self.result(await self.begin(handle))
        self.assertEqual(["ship", "undo", "undo"], self.effects)

    async def test_a_final_error_may_skip_the_calls_that_were_created_before_it(self):
        async def handle(job):
            calls = [self.step_async(job, "ship", PermanentError("no address")), self.step_async(job, "skipped")]
            self.addCleanup(calls[1].close)
            try:
                for call in calls:
                    await call
            except StepError:
                await self.step_async(job, "undo")

        await self.result(await self.begin(handle))
        self.assertEqual(["ship", "undo"], self.effects)

    async def test_compensation_follows_the_retry_of_a_gathered_step(self):
        async def handle(job):
            calls = self.step_async(job, "ship", PermanentError("no address")), self.step_async(job, "charge", OSError())
            try:
                for result in await asyncio.gather(*calls, return_exceptions=True):
                    if isinstance(result, BaseException):
                        raise result
            except StepError:
                await self.step_async(job, "refund")

        await self.result(await self.begin(handle))
        self.assertEqual(["ship", "charge", "charge", "refund"], self.effects)
