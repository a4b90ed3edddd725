"""Sleeping, snoozing, and rescheduling a job that has steps."""

import contextlib
from datetime import timedelta

import raftqueue
from raftqueue import PermanentError, Reschedule, Snooze, StepError
from raftqueue.testing import FakeJob
from tests.steps.step_support import StepCase
from tests.support import api, new_name, until


class SleepTests(StepCase):
    async def test_a_job_that_is_woken_early_sleeps_until_the_same_end(self):
        def handle(job):
            self.act("run")
            job.sleep("none", 0)
            with contextlib.suppress(StepError):
                self.step(job, "card", PermanentError())
            job.sleep("trial", timedelta(days=1))

        job_id = await self.begin(handle, max_attempts=1)
        state = (await self.job_where(job_id, lambda job: job["state"] == "scheduled"))["resumeState"]
        self.assertEqual((["trial"], True), (list(state["sleeps"]), state["failures"]["card"]["continued"]))
        api("PATCH", f"jobs/{job_id}", {"delayMs": 0})
        await until(lambda: self.effects == ["run", "card", "run"])
        self.assertEqual(state, (await self.job_where(job_id, lambda job: job["state"] == "scheduled"))["resumeState"])

    def test_a_fake_job_does_not_sleep_but_checks_the_name(self):
        (job := FakeJob()).sleep("trial", 3600)
        self.assertRaisesRegex(PermanentError, "used twice", job.sleep, "trial", 3600)

    async def test_a_snooze_keeps_the_state_and_uses_no_attempt(self):
        follow_ups = new_name()

        def handle(job):
            self.step(job, "export")
            polls = job.cursor("polls", 0)
            polls.advance(polls.value + 1)
            job.then(follow_ups, polls.value)
            return Snooze(0.001) if polls.value < 3 else job.attempt

        self.assertEqual(1, await self.result(await self.begin(handle, max_attempts=1)))
        self.assertEqual((["export"], [3]), (self.effects, await until(lambda: self.payloads(follow_ups))))

    async def test_a_task_and_a_batch_entry_can_snooze(self):
        outcomes = [Snooze(0), 1, Snooze(0), 2]

        @raftqueue.task(self.queue, type="poll")
        def poll() -> int | Snooze:
            return outcomes.pop(0)

        worker = raftqueue.Worker(tasks=[poll])
        worker.batch_handler("batch", max_size=1)(lambda jobs: [outcomes.pop(0)])
        self.run_worker(worker)
        self.assertEqual(1, await self.result(await self.client.enqueue(poll.bind())))
        self.assertEqual(2, await self.result(await self.enqueue(type="batch")))

    async def test_a_reschedule_that_starts_over_repeats_the_steps(self):
        def handle(job):
            self.step(job, "export")
            return None if job.runs else Reschedule(0, start_over=True)

        await self.result(await self.begin(handle))
        self.assertEqual(["export"] * 2, self.effects)

    async def test_mistakes_are_rejected(self):
        await self.expect_rejections(
            ("Snooze.*sleep.*start_over", lambda job: self.step(job, "export") and Reschedule(0)),
            ("start_over", lambda job: Reschedule(0) if job.resume_state else self.step(job, "export") and Snooze(0)),
            ("'a' returned a Snooze", lambda job: job.step("a", Snooze, 1)),
            ("inside the step 'a'", lambda job: job.step("a", job.sleep, "b", 1)),
            ("'5s'", lambda job: job.sleep("a", "5s")),
            ("'5s'", lambda job: Snooze("5s")),
        )
