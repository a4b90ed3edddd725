"""Concurrent steps complete in the same order in every run."""

import asyncio

from raftqueue import PermanentError, StepError
from raftqueue.testing import FakeJob
from tests.steps.step_support import StepCase


async def race(*branches, cancel=False):
    [winner], losers = await asyncio.wait(list(map(asyncio.ensure_future, branches)), return_when=asyncio.FIRST_COMPLETED)
    for loser in losers if cancel else ():
        loser.cancel()
    return winner.result()


async def nested(branch, depth=5):
    return (await asyncio.gather(nested(branch, depth - 1)))[0] if depth else await branch


class RaceTests(StepCase):
    async def quotes(self, job, *errors, has_next=False):
        """Races a fast branch of two steps against a step that continues only after it has lost."""
        has_lost = asyncio.Event()

        async def slow_body():
            await has_lost.wait()
            return await self.step_async(job, "inner", *errors)

        async def slow():
            await job.step_async("slow", slow_body)
            return has_next and await self.step_async(job, "next")

        async def fast():
            await nested(self.step_async(job, "first"))
            return await nested(self.step_async(job, "fast"))

        winner = await race(slow(), fast())
        has_lost.set()
        return winner

    async def test_the_winner_is_the_same_after_a_sleep(self):
        for errors in ([], [OSError()]):

            async def handle(job, errors=errors):
                winner = await self.quotes(job, *errors)
                await job.sleep_async("pause", 0.001)
                await self.step_async(job, f"pay {winner}")

            await self.result(await self.begin(handle))
            self.assertCountEqual(["first", "fast", *["inner"] * (len(errors) + 1), "pay fast"], self.effects)

    async def test_a_loop_advances_after_a_race_and_a_wait(self):
        async def handle(job):
            event_id, cursor = await job.create_external_async("event", expire_after=0.001), job.cursor("row", 0)
            row, winner = cursor.value, await self.quotes(job)
            job.wait_for_event("event", event_id)
            cursor.advance(row + 1)
            return winner

        self.assertEqual("fast", await self.result(await self.begin(handle)))

    async def test_a_return_waits_for_the_loser_but_ends_its_branch(self):
        for handler in [
            lambda job: self.quotes(job, has_next=True),
            lambda job: job.step_async("outer", self.quotes, job, has_next=True),
        ]:
            self.assertEqual("fast", await self.result(await self.begin(handler)))
            self.assertEqual(["first", "fast", "inner"], self.effects)

    async def test_a_fake_job_keeps_the_winner(self):
        self.effects, state = [], None
        for _ in range(2):
            async with FakeJob(resume_state=state) as job:
                self.assertEqual("fast", await self.quotes(job))
            state = job.stored_state
        self.assertEqual({"first": 1, "fast": 2, "slow": 3}, state["order"])

    async def endless(self):
        self.act("endless")
        await asyncio.Event().wait()

    async def test_a_cancelled_loser_does_not_start_again(self):
        async def cancel(job):
            await race(job.step_async("endless", self.endless), nested(self.step_async(job, "fast")), cancel=True)
            await job.sleep_async("pause", 0.001)
            await self.step_async(job, "last")

        async def task_group(job):
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(job.step_async("endless", self.endless))
                    group.create_task(self.step_async(job, "fast", PermanentError()))
            except* StepError:
                await job.sleep_async("pause", 0.001)
                await self.step_async(job, "last")

        for handler in (cancel, task_group):
            await self.result(await self.begin(handler))
            self.assertEqual(["endless", "fast", "last"], self.effects)

    async def test_the_siblings_of_a_step_that_fails_at_once_are_stored(self):
        async def handle(job):
            async with asyncio.TaskGroup() as group:
                group.create_task(self.step_async(job, "a", OSError()))
                group.create_task(nested(self.step_async(job, "b")))

        await self.result(await self.begin(handle))
        self.assertEqual(["a", "b", "a"], self.effects)

    async def test_a_shared_list_has_the_same_order_in_every_run(self):
        runs = []

        async def branch(job, index):
            for part in range(3):
                await nested(job.step_async(f"{index}.{part}", asyncio.sleep, (5 - index) / 200), index)
                runs[-1].append((index, part))

        async def handle(job):
            runs.append([])
            await asyncio.gather(*(branch(job, index) for index in range(6)))
            await self.step_async(job, "last", OSError())

        await self.result(await self.begin(handle))
        self.assertEqual(runs[0], runs[1])

    async def test_races_that_a_later_run_cannot_repeat_are_rejected(self):
        async def continuing_loser(job):
            await self.quotes(job, has_next=True)
            await job.sleep_async("pause", 3600)

        async def event(job):
            job.wait_for_event("event", job.id)

        await self.expect_rejections(
            ("'next'.*one step", continuing_loser),
            ("timeout=", lambda job: race(self.step_async(job, "a"), job.sleep_async("b", 3600))),
            ("timeout=", lambda job: race(job.sleep_async("b", 3600), self.step_async(job, "a"))),
            ("expire_after", lambda job: race(event(job), job.sleep_async("b", 3600))),
            ("expire_after", lambda job: race(job.sleep_async("b", 3600), event(job))),
        )
