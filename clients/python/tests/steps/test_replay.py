"""A resumed handler skips only finished work, and keeps the branches that it took. These tests need no node."""

import asyncio
import unittest

from raftqueue import JobSuspended, PermanentError, StepError
from raftqueue.testing import FakeJob


def throw(error):
    raise error


def loop(job, name, count, body=int):
    cursor = job.cursor(name, 0)
    while cursor.value < count:
        body(cursor.value)
        cursor.advance(cursor.value + 1)


def resumed(job):
    return FakeJob(resume_state=job.stored_state)


def caught(job, name, error):
    try:
        job.step(name, throw, error)
    except StepError as raised:
        return raised


class SkippingTests(unittest.IsolatedAsyncioTestCase):
    def test_a_follow_up_is_rejected_only_inside_an_iteration(self):
        job = FakeJob()
        cursor = job.cursor("first", 0)
        job.then("before")
        cursor.advance(cursor.value + 1)
        job.then("after")
        self.assertRaisesRegex(PermanentError, "'user'.*follow-up", loop, job, "user", 100, lambda user: job.then("mail", user))
        self.assertEqual({"cursors": {"first": 1}}, job.stored_state)

    async def test_an_advance_past_a_running_step_is_rejected(self):
        job, gate = FakeJob(), asyncio.Event()
        cursor = job.cursor("row", 0)
        step = asyncio.create_task(job.step_async(f"send-{cursor.value}", gate.wait))
        await asyncio.sleep(0)
        self.assertRaisesRegex(PermanentError, "'row'.*'send-0'", cursor.advance, 1)
        gate.set()
        await asyncio.gather(step, return_exceptions=True)

    async def test_a_step_cannot_finish_before_its_inner_step(self):
        job, inner, ended = FakeJob(), [], []

        async def slow():
            await asyncio.sleep(0.05)
            ended.append("inner")

        async def outer():
            inner.append(asyncio.create_task(job.step_async("inner", slow)))
            await asyncio.sleep(0)

        await job.step_async("outer", outer)
        self.assertEqual(ended, ["inner"])

    def test_cursors_that_depend_on_each_other_or_on_a_step_are_rejected(self):
        def shared_inner(job):
            inner = job.cursor("inner", 0)
            loop(job, "outer", 2, lambda _: inner.advance(inner.value + 1))

        def escaped_inner(job):
            inner = []
            loop(job, "outer", 1, lambda _: inner.append(job.cursor("inner", 0)))
            inner[0].advance(1)

        def inside_step(job):
            cursor = job.cursor("row", 0)
            job.step("a", cursor.advance, cursor.value + 1)

        for handler, message in [(shared_inner, "compound"), (escaped_inner, "compound"), (inside_step, "inside the step")]:
            with self.subTest(handler.__name__):
                self.assertRaisesRegex(PermanentError, message, handler, FakeJob())

    def test_skipped_code_keeps_its_names(self):
        def in_loop(job, count):
            loop(job, "row", count, lambda row: loop(job, f"cell-{row}", 1, lambda _: job.step("send", int)))

        def in_steps(job, count):
            for index in range(count):
                job.step(f"outer-{index}", job.step, "send", int)

        for handler in (in_loop, in_steps):
            with self.subTest(handler.__name__):
                handler(job := FakeJob(), 1)
                handler(resumed(job), 1)
                self.assertRaisesRegex(PermanentError, "'send' is used twice", handler, resumed(job), 2)

    def test_a_cursor_cannot_return_to_its_initial_value(self):
        for initial, values in [(None, []), ("", []), (0, [0, 1])]:
            cursor = FakeJob().cursor("page", initial)
            for value in values:
                cursor.advance(value)
            self.assertRaisesRegex(PermanentError, "'page'.*initial value", cursor.advance, initial)

    def test_a_step_after_an_early_read_of_a_cursor_is_explained(self):
        def handle(job):
            cursor = job.cursor("row", 0)
            cursor.advance(cursor.value + job.step("count", lambda: 1))

        handle(job := FakeJob())
        self.assertRaisesRegex(PermanentError, "^The step 'count' follows the first read of.*'row'", handle, resumed(job))

    def test_a_finally_block_cannot_advance_past_a_suspended_step(self):
        job = FakeJob()
        cursor = job.cursor("row", 0)
        job.stop_worker()
        self.assertRaises(JobSuspended, job.step, f"send-{cursor.value}", int)
        self.assertRaises(JobSuspended, cursor.advance, 1)
        self.assertIsNone(job.stored_state)


class FailureTests(unittest.IsolatedAsyncioTestCase):
    def test_a_stored_message_is_short_and_valid(self):
        self.assertEqual("\\ud800" + "x" * 994, caught(FakeJob(), "card", PermanentError("\ud800" + "x" * 100_000)).message)

    def test_the_block_raises_the_error_that_fails_the_attempt(self):
        with self.assertRaises(OSError), FakeJob() as job:
            job.with_step_options(attempts=2).step("card", throw, OSError())
        self.assertEqual({"attempts": {"card": 1}}, job.stored_state)

    async def test_a_failing_step_waits_for_its_inner_steps(self):
        job = FakeJob()

        async def slow():
            for _ in range(500):
                await asyncio.sleep(0)

        async def both():
            await asyncio.gather(job.step_async("slow", slow), job.step_async("charge", throw, PermanentError("No.")))

        with self.assertRaisesRegex(StepError, "'both' failed: PermanentError: No"):
            await job.step_async("both", both)
        self.assertEqual({"slow": None}, job.stored_state["steps"])

    def test_the_failures_of_skipped_code_are_dropped(self):
        def pay(suffix):
            caught(job, f"card-{suffix}", PermanentError())
            job.step(f"wallet-{suffix}", int)
            self.assertEqual([f"card-{suffix}"], list(job.stored_state["failures"]))

        loop(job := FakeJob(), "row", 2, pay)
        job.step("outer", pay, "inner")
        self.assertNotIn("failures", job.stored_state)

    async def test_no_step_follows_one_that_a_timer_has_cancelled(self):
        job = FakeJob()
        with self.assertRaises(TimeoutError):
            await asyncio.wait_for(job.step_async("card", asyncio.Event().wait), 0.001)
        with self.assertRaisesRegex(PermanentError, "'card'.*timeout="):
            await job.step_async("wallet", int)
