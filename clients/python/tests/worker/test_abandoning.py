"""A worker gives cancelled handlers time to clean up, and reports those that it gives up on."""

import asyncio
from unittest import mock

import raftqueue
from raftqueue._leasing.lease_keeper import LeaseKeeper
from tests.support import PATIENCE_SECONDS, Case, until


class AbandoningTests(Case):
    async def stop_during(self, cleanup_seconds):
        """Stops a handler, a batch handler and a step. Returns the ids of their jobs, and the warnings."""
        started, self.cleaned = [], []

        async def work(*_):
            try:
                started.append(None)
                await asyncio.Event().wait()
            finally:
                await asyncio.sleep(cleanup_seconds)
                self.cleaned.append(None)

        async def with_step(job):
            await asyncio.wait([asyncio.ensure_future(job.step_async("work", work))])

        worker = raftqueue.Worker(self.queue, grace_period=0)
        worker.handler("plain")(work)
        worker.handler("step")(with_step)
        worker.batch_handler("batch", max_size=1)(work)
        ids = [await self.enqueue(type=name) for name in ("plain", "step", "batch")]
        with self.assertLogs("raftqueue") as logs:
            self.run_worker(worker)
            await until(lambda: len(started) == 3)
            worker.stop()
            await self.running
        return ids, [record.args[0] for record in logs.records if "is abandoned" in record.msg]

    async def test_a_slow_cleanup_finishes(self):
        _, abandoned = await self.stop_during(2)
        self.assertEqual((3, []), (len(self.cleaned), abandoned))

    async def test_each_abandoned_handler_is_logged(self):
        self.assertCountEqual(*await self.stop_during(3600))

    async def test_a_worker_that_cannot_keep_a_lease_cancels_the_handler_and_fails(self):
        await self.enqueue()
        with mock.patch.object(LeaseKeeper, "maintain", side_effect=MemoryError), self.assertRaises(MemoryError):
            self.start(lambda job: asyncio.Event().wait())
            await asyncio.wait_for(self.running, PATIENCE_SECONDS)
