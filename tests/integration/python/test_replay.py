"""A resumed handler skips only finished work, and keeps the branches that it took. These tests need no node."""

import asyncio
import contextlib
import errno
import io
import traceback
import unittest
from datetime import timedelta
from http import HTTPMethod
from unittest.mock import Mock
from urllib.error import HTTPError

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
        first.step("wallet", int)
        first.step("receipt", int)
        for branch in [
            lambda job, error: job.step("invoice", int),
            lambda job, error: job.step("wallet", int),
            lambda job, error: None,
            lambda job, error: throw(error),
            lambda job, error: error.response,
        ]:
            with self.assertRaisesRegex(PermanentError, "'card'.*response.*inside the step"), resumed(first) as job:
                branch(job, caught(job, "card", AssertionError()))
        with resumed(first) as job:
            caught(job, "card", AssertionError())
            job.step("sibling", int)
            job.step("wallet", self.fail)
            job.step("receipt", self.fail)

    def test_the_steps_that_followed_a_forgotten_failure_need_not_be_reached(self):
        def card(job):
            caught(job, "card", OSError(object()))
            job.step("wallet", int)

        def sync(job):
            try:
                job.step("sync", lambda: 1 / bool(job.resume_state))
            except ZeroDivisionError:
                job.step("alert", int)
                raise

        def handle(job, parts):
            with job:
                for part in parts:
                    part(job)

        for parts in ([card, sync], [sync, card]):
            with self.subTest(parts):
                self.assertRaises(ZeroDivisionError, handle, job := FakeJob(), parts)
                handle(job := resumed(job), parts)
                handle(resumed(job), parts)

    def test_the_inner_steps_of_a_failed_call_count_as_reached(self):
        def handle(job):
            with job:
                with contextlib.suppress(OSError):
                    job.step("pay", lambda: job.step("reserve", int) or throw(OSError(object())))
                job.step("pay", int)

        handle(job := FakeJob())
        handle(resumed(job))

    def test_a_copy_is_printable_and_reading_a_lost_field_is_rejected(self):
        caught(first := FakeJob(), "get", HTTPError("/", 404, "Missing", object(), io.BytesIO()))
        first.cursor("page", 0)
        with self.assertRaisesRegex(PermanentError, "'get'.*hdrs"), resumed(first) as job:
            error = caught(job, "get", AssertionError())
            self.assertIn("HTTP Error 404", traceback.format_exception(error)[-1])
            job.step("report", lambda: error.headers)

    def test_a_copy_keeps_its_cause_and_the_types_of_its_fields(self):
        error = ValueError(HTTPMethod.GET, b"\xff", {"a": (1,)})
        error.__cause__, error.label = KeyError("to"), type("Label", (str,), {})()
        caught(job := FakeJob(), "card", error)
        job.step("wallet", int)
        copy = caught(resumed(job), "card", AssertionError())
        self.assertEqual(repr([error, error.__cause__]), repr([copy, copy.__cause__]))
        self.assertEqual(["label"], job.stored_state["failures"]["card"][0]["lost"])

    async def test_an_uncaught_failure_of_a_concurrent_step_only_fails_the_attempt(self):
        class Local(Exception):
            pass

        async def limited(limit, *step):
            async with limit:
                await first.step_async(*step)

        for limit in (asyncio.Semaphore(1), asyncio.Semaphore(2)):
            first = FakeJob()
            steps = [("a", throw, Local()), ("b", int), ("c", int)]
            await asyncio.gather(*(limited(limit, *step) for step in steps), return_exceptions=True)
            with self.assertRaises(Exception) as raised, resumed(first) as job:
                await job.step_async("a", int)
            self.assertIn("Local", type(raised.exception).__name__)
            self.assertNotIn("failures", job.stored_state)

    def test_a_failure_without_a_loaded_exception_class_must_be_caught(self):
        for name in ("this:Error", "builtins:dict"):
            job = FakeJob(resume_state={"failures": {"card": [{"type": name, "message": "Declined."}]}})
            self.assertRaisesRegex(PermanentError, "'card'.*inside the step", job.step, "outer", job.step, "card", int)

    async def test_a_step_that_the_handler_cancelled_can_be_repeated_but_not_passed(self):
        job = FakeJob()
        for _ in range(2):
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(job.step_async("card", asyncio.Event().wait), 0.001)
        with self.assertRaisesRegex(PermanentError, "'card'.*timeout inside.*return_exceptions=True"):
            await job.step_async("wallet", int)
