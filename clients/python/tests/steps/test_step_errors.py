"""A handler receives the error of a step only when it is final, and then in every run."""

import asyncio
import contextlib
import math
import re
import time

from raftqueue import JobSuspended, Middleware, NewJob, PermanentError, RetryError, StepError
from tests.steps.step_support import StepCase
from tests.support import api


class CardDeclined(LookupError):
    pass


class StepErrorTests(StepCase):
    def saga(self, ship_errors, refund_errors=()):
        def handle(job):
            self.step(job, "charge")
            try:
                self.step(job, "ship", *ship_errors)
            except Exception:
                self.step(job, "refund", *refund_errors)
                raise

        return handle

    async def test_a_transient_error_is_retried_without_compensation(self):
        await self.result(job_id := await self.begin(self.saga([OSError("Down.")])))
        self.assertEqual(["charge", "ship", "ship"], self.effects)
        error = api("GET", f"jobs/{job_id}")["attempts"][0]["error"]
        self.assertRegex(error, "(?s)^OSError: Down.*in act.*'ship' failed and will be retried")

    async def test_a_step_in_a_finally_block_comes_last(self):
        def handle(job):
            try:
                self.step(job, "upload", OSError())
            finally:
                self.step(job, "delete")

        await self.result(await self.begin(handle))
        self.assertEqual(["upload", "upload", "delete"], self.effects)

    async def test_a_compensated_job_is_dead_again_after_a_retry(self):
        saga = self.saga([PermanentError("No address.")])
        for handler in (saga, lambda job: job.step("order", saga, job)):
            job = await self.death(await self.begin(handler))
            self.assertRegex(job.error, "(?s)No address.*a new job.*in act")
            await self.death(self.retry(job.id))
            self.assertEqual(["charge", "ship", "refund"], self.effects)

    async def test_a_retry_runs_a_step_whose_error_was_not_handled(self):
        job = await self.death(await self.begin(lambda job: self.step(job, "ship", PermanentError("x" * 5000))))
        self.assertIn("runs the step again", job.error)
        self.assertEqual("ship", await self.result(self.retry(job.id)))

    async def test_compensation_has_attempts_of_its_own(self):
        await self.death(await self.begin(self.saga([OSError()] * 9, [OSError()] * 2), max_attempts=3))
        self.assertEqual(["charge", *["ship"] * 3, *["refund"] * 3], self.effects)

    async def test_all_parallel_errors_of_the_last_attempt_are_final(self):
        async def handle(job):
            steps = [self.step_async(job, name, OSError(), OSError()) for name in "ab"]
            return [type(error).__name__ for error in await asyncio.gather(*steps, return_exceptions=True)]

        self.assertEqual(["StepError"] * 2, await self.result(await self.begin(handle, max_attempts=2)))

    async def test_every_run_receives_the_same_error(self):
        seen = []

        def handle(job):
            for name, original in [("card", CardDeclined("No.")), ("wallet", PermanentError("Empty.", details=(1,)))]:
                try:
                    self.step(job.with_step_options(final_errors=[LookupError]), name, original)
                except StepError as error:
                    seen.append((error.step, error.type, error.message, error.details, error.__cause__ or error.__context__))
            self.step(job, "report", OSError())

        await self.result(await self.begin(handle))
        expected = [("card", "CardDeclined", "No.", None, None), ("wallet", "PermanentError", "Empty.", [1], None)]
        self.assertEqual(expected * 2, seen)

    async def test_a_step_has_its_own_limit_of_attempts(self):
        job_id = await self.begin(lambda job: self.step(job.with_step_options(attempts=2), "a", *[OSError()] * 3))
        self.assertEqual(2, (await self.death(job_id)).attempt)
        self.assertEqual("a", await self.result(self.retry(job_id)))

    async def test_a_caught_suspension_keeps_the_delay_of_the_original_error(self):
        def handle(job):
            for _ in range(2):
                with contextlib.suppress(JobSuspended):
                    self.step(job, "a", RetryError("Later.", 3600))

        job = await self.job_where(await self.begin(handle), lambda job: job["state"] == "scheduled")
        self.assertRegex(job["attempts"][0]["error"], "^Later")

    async def test_middleware_can_change_the_original_error_but_not_suppress_it(self):
        class Translate(Middleware):
            @contextlib.contextmanager
            def handle(self, job):
                try:
                    with contextlib.suppress(OSError):
                        yield
                except KeyError:
                    raise PermanentError("Translated.") from None

        job = await self.death(await self.begin(lambda job: self.step(job, "a", OSError(), KeyError()), middleware=[Translate()]))
        self.assertEqual((2, "Translated."), (job.attempt, job.error))

    async def test_another_error_is_retried_unless_the_step_error_is_its_cause(self):
        def handle(job):
            try:
                self.step(job, "sync", PermanentError())
            except StepError as error:
                raise OSError("x" * 5000) from (error if job.attempt == 2 else None)

        job = await self.death(await self.begin(handle))
        self.assertEqual((2, ["sync"]), (job.attempt, self.effects))
        self.assertIn("retries get the same StepError", job.raw["attempts"][0]["error"])

    async def test_a_timeout_fails_the_step_whatever_its_body_returns(self):
        def poll(job):
            while not job.cancelled:
                time.sleep(0.01)

        async def handle(job):
            limited = job.with_step_options(timeout=0.05, attempts=2)
            errors = await asyncio.gather(
                limited.step_async("async", asyncio.Event().wait),
                limited.step_async("nested", job.step_async, "inner", asyncio.Event().wait),
                asyncio.to_thread(limited.step, "blocking", job.step, "poll", poll, job),
                return_exceptions=True,
            )
            return await self.step_async(job, "next"), job.cancelled, [error.type for error in errors]

        self.assertEqual(["next", False, ["TimeoutError"] * 3], await self.result(await self.begin(handle)))

    async def test_mistakes_are_rejected(self):
        def retry_forever(job):
            while True:
                with contextlib.suppress(Exception):
                    return self.step(job, "a", PermanentError())

        await self.expect_rejections(
            ("used twice.*attempts", retry_forever),
            ("attempts must", lambda job: job.with_step_options(attempts=0)),
            ("timeout must", lambda job: job.with_step_options(timeout=math.nan)),
            ("final_errors must", lambda job: job.with_step_options(final_errors=["OSError"])),
            ("'retry' does not exist", lambda job: job.with_step_options(retry=3)),
            ("details.*'a'.*JSON", lambda job: self.step(job, "a", PermanentError(details=object()))),
        )

    async def test_the_log_shows_each_step_sleep_and_wait_once(self):
        def handle(job):
            with contextlib.suppress(StepError):
                self.step(job, 'a"', OSError("Down."), PermanentError("No."))
            job.wait_for_jobs("b", [NewJob(external=True, expire_after=0.001)], on_failure="run")
            job.sleep("c", 0.01)
            self.step(job, "d")

        await self.result(job_id := await self.begin(handle))
        lines = [line.message for line in (await self.client.get_job_log(job_id)).lines if line.level == "step"]
        expected = [
            'Step "a\\"" failed after N ms: OSError: Down.',
            'Step "a\\"" failed permanently after N ms: PermanentError: No.',
            'Wait "b" started',
            'Wait "b" ended: 1 of 1 jobs failed',
            'Sleep "c" started for 10 ms',
            'Step "d" succeeded after N ms',
        ]
        self.assertEqual(expected, [re.sub(r"after \d+", "after N", line.splitlines()[0]) for line in lines])
        self.assertIn("in act", lines[1])
