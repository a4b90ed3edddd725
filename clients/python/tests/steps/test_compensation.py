"""The handler receives one step's final error while another step is still running."""

import asyncio
from unittest import mock

from raftqueue import PermanentError, StepError
from tests.steps.step_support import StepCase


class CompensationTests(StepCase):
    async def run_saga(self, patience_seconds, *errors):
        """The charge gives the refund this much time to overtake it."""

        async def handle(job):
            refund = asyncio.Future()

            async def charge():
                await asyncio.wait([await refund], timeout=patience_seconds)
                await self.step_async(job, "capture", *errors)

            try:
                await asyncio.gather(
                    self.step_async(job, "reserve", PermanentError("Sold out")), job.step_async("charge", charge)
                )
            except StepError:
                refund.set_result(asyncio.create_task(self.step_async(job, "refund")))
                await refund.result()

        await self.result(await self.begin(handle))

    async def test_a_refund_waits_for_the_charge(self):
        await self.run_saga(0.2)
        self.assertEqual(["reserve", "capture", "refund"], self.effects)

    async def test_a_refund_waits_for_the_retry_of_the_charge(self):
        await self.run_saga(0.2, OSError())
        self.assertEqual(["reserve", "capture", "capture", "refund"], self.effects)

    async def test_the_wait_ends_if_the_charge_awaits_the_refund(self):
        with mock.patch("raftqueue._resuming.steps._MAX_WAIT_SECONDS", 0.1), self.assertLogs("raftqueue") as logs:
            await self.run_saga(None)
        self.assertIn("0.1 s after a final error", "".join(logs.output))

    async def test_later_steps_do_not_wait_again(self):
        async def handle(job):
            refunded, notified = asyncio.Event(), asyncio.Future()

            async def charge():
                await refunded.wait()
                await asyncio.wait([notified], timeout=2)
                self.effects.append("charge")

            charging = asyncio.create_task(job.step_async("charge", charge))
            try:
                await self.step_async(job, "reserve", PermanentError("Sold out"))
            except StepError:
                await self.step_async(job, "refund")
                refunded.set()
                notified.set_result(await self.step_async(job, "notify"))
            await charging

        with mock.patch("raftqueue._resuming.steps._MAX_WAIT_SECONDS", 3), self.assertLogs("raftqueue"):
            await self.result(await self.begin(handle))
        self.assertEqual(["reserve", "refund", "notify", "charge"], self.effects)
