"""Handlers that ignore their cancellation."""

import asyncio
import contextlib
import threading
from unittest import mock

import raftqueue
from tests.support import Case, until


class StuckHandlerTests(Case):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.enterContext(mock.patch("raftqueue._leasing.stuck_watch.STUCK_SECONDS", 0.05))
        self.logs = self.enterContext(self.assertLogs("raftqueue", "WARNING")).output
        self.finish = threading.Event()
        self.addCleanup(self.finish.set)

    def stubborn_thread(self, _):
        self.finish.wait()

    async def stubborn_task(self, _):
        while not self.finish.is_set():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(0.02)

    async def test_each_kind_is_reported_with_its_stack_until_it_ends(self):
        async def leave_a_step(job):
            self.step = asyncio.create_task(job.step_async("left", self.stubborn_task, job))
            await asyncio.sleep(0.1)
            raise OSError

        worker = raftqueue.Worker(self.queue)
        worker.handler("thread")(self.stubborn_thread)
        worker.handler("task")(self.stubborn_task)
        worker.handler("step")(leave_a_step)
        worker.batch_handler("batch", max_size=1)(self.stubborn_thread)
        ids = {await self.enqueue(type=kind, timeout=3, max_attempts=1) for kind in ("thread", "task", "step", "batch")}
        self.run_worker(worker)
        await until(lambda: {job.id for job in worker.stuck_jobs} == ids)
        self.finish.set()
        await until(lambda: not worker.stuck_jobs)
        for job_id in ids:
            self.assertRegex(
                "\n".join(line for line in self.logs if job_id in line), "(?s)ERROR.*time(d )?out.*in stubborn_.*ended"
            )

    async def test_a_batch_call_that_another_job_needs_is_not_stuck(self):
        worker = raftqueue.Worker(self.queue)
        worker.batch_handler("batch", max_size=2, max_wait=600)(self.stubborn_thread)
        worker.handler("later")(self.stubborn_thread)
        await self.enqueue(type="batch", timeout=1, max_attempts=1)
        await self.enqueue(type="batch")
        later = await self.enqueue(type="later", timeout=3, max_attempts=1)
        self.run_worker(worker)
        self.assertEqual([later], [job.id for job in await until(lambda: worker.stuck_jobs)])
