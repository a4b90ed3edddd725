"""A resumed handler skips only finished work, and keeps the branches that it took. These tests need no node."""

import asyncio
import contextlib
import errno
import unittest
from datetime import timedelta
from unittest.mock import Mock

from raftqueue import JobSuspended, PermanentError, RetryError
from raftqueue.testing import FakeJob


class Declined(Exception):
    def __init__(self, *, code, response=None):
        super().__init__("declined")
        self.code, self.response = code, response

    def __str__(self):
        return f"{self.code} {bool(self.response)}"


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
    except Exception as raised:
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
        job, inner = FakeJob(), []

        async def outer():
            inner.append(asyncio.create_task(job.step_async("inner", asyncio.Event().wait)))
            await asyncio.sleep(0)

        with self.assertRaisesRegex(PermanentError, "'inner' was still running"):
            await job.step_async("outer", outer)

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

    def test_a_finally_block_cannot_advance_past_a_suspended_step(self):
        job = FakeJob()
        cursor = job.cursor("row", 0)
        job.stop_worker()
        self.assertRaises(JobSuspended, job.step, f"send-{cursor.value}", int)
        self.assertRaises(JobSuspended, cursor.advance, 1)
        self.assertIsNone(job.stored_state)


class FailureTests(unittest.IsolatedAsyncioTestCase):
    def test_a_caught_failure_is_rebuilt(self):
        for error, fields in [
            (FileNotFoundError(errno.ENOENT, "Missing", "a.txt"), ["errno", "filename", "args"]),
            (KeyError("to"), ["args"]),
            (Declined(code=402), ["code", "response"]),
            (Declined(code=402, response=object()), ["code"]),
            (RetryError("Later.", timedelta(seconds=3)), ["delay"]),
        ]:
            with self.subTest(repr(error)):
                self.assertIs(error, caught(job := FakeJob(), "card", error))
                self.assertIsNone(job.stored_state)
                job.step("wallet", int)
                replayed = caught(resumed(job), "card", AssertionError())
                self.assertIsInstance(replayed, type(error))
                self.assertEqual(*([str(each), *(getattr(each, name) for name in fields)] for each in (error, replayed)))

    def test_a_stored_failure_is_small(self):
        caught(job := FakeJob(), "card", ValueError("\ud800" + "x" * 100_000))
        job.step("wallet", int)
        self.assertLess(len(str(job.stored_state["failures"])), 1000)

    def test_a_retry_loop_sees_the_same_failures_and_reuses_inner_results(self):
        reserve, charge = Mock(return_value=1), Mock(side_effect=[OSError, OSError, 2])

        def handle(job):
            for tries in range(5):
                with contextlib.suppress(OSError):
                    return tries, job.step("pay", lambda: job.step("reserve", reserve) + job.step("charge", charge))

        self.assertEqual([(2, 3)] * 2, [handle(job := FakeJob()), handle(resumed(job))])
        self.assertEqual((1, 3), (reserve.call_count, charge.call_count))

    async def test_a_failing_step_waits_for_its_inner_steps(self):
        job, charge = FakeJob(), Mock(side_effect=[OSError, 2])

        async def slow():
            for _ in range(50):
                await asyncio.sleep(0)
            return 1

        async def both():
            return await asyncio.gather(job.step_async("slow", slow), job.step_async("charge", charge))

        with self.assertRaises(OSError):
            await job.step_async("both", both)
        self.assertEqual([1, 2], await job.step_async("both", both))

    def test_a_failure_is_forgotten_if_it_fails_the_attempt(self):
        def linked(link, error):
            setattr(outer := ValueError(), link, error)
            return outer

        for wrap, is_kept in [
            (lambda error: error, False),
            (lambda error: ExceptionGroup("", [error]), False),
            (lambda error: linked("__cause__", error), False),
            (lambda error: linked("__context__", error), True),
        ]:
            with contextlib.suppress(OSError, ValueError, ExceptionGroup), FakeJob() as job:
                error = caught(job, "card", OSError())
                job.step("clean up", int)
                raise wrap(error)
            self.assertEqual(is_kept, "failures" in job.stored_state)

    def test_the_failures_of_skipped_code_are_dropped(self):
        def pay(suffix):
            caught(job, f"card-{suffix}", OSError())
            job.step(f"wallet-{suffix}", int)
            self.assertEqual([f"card-{suffix}"], list(job.stored_state["failures"]))

        loop(job := FakeJob(), "row", 2, pay)
        job.step("outer", pay, "inner")
        self.assertNotIn("failures", job.stored_state)

    def test_another_branch_after_an_incomplete_failure_is_rejected(self):
        caught(first := FakeJob(), "card", Declined(code=402, response=object()))
        first.then("mail")
        first.step("wallet", int)
        for branch in [
            lambda job, error: job.step("invoice", self.fail),
            lambda job, error: job.step("wallet", int),
            lambda job, error: None,
            lambda job, error: throw(error),
            lambda job, error: error.response,
        ]:
            with self.assertRaisesRegex(PermanentError, "'card'.*inside the step"), resumed(first) as job:
                branch(job, caught(job, "card", AssertionError()))
        with resumed(first) as job:
            caught(job, "card", AssertionError())
            job.then("mail")
            job.step("wallet", self.fail)

    def test_a_failure_without_a_loaded_exception_class_must_be_caught(self):
        for name in ("this:Error", "builtins:dict"):
            job = FakeJob(resume_state={"failures": {"card": [{"type": name, "message": "Declined."}]}})
            self.assertRaisesRegex(PermanentError, "'card'.*inside the step", job.step, "outer", job.step, "card", int)

    async def test_a_step_that_the_handler_cancelled_can_be_repeated_but_not_passed(self):
        job = FakeJob()
        for _ in range(2):
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(job.step_async("card", asyncio.Event().wait), 0.001)
        with self.assertRaisesRegex(PermanentError, "'card'.*timeout inside"):
            await job.step_async("wallet", int)
