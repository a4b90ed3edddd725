"""Eager tasks need Python 3.12, which is newer than the interpreter of the client's own tests."""

import asyncio

from tests.support import Case


class EagerTaskTests(Case):
    async def test_an_event_loop_with_eager_tasks(self):
        asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
        self.start(lambda job: job.payload, lease=600)
        ids = await asyncio.gather(*(self.enqueue(number) for number in range(3)))
        self.assertEqual([0, 1, 2], [await self.result(job_id) for job_id in ids])
