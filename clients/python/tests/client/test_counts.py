"""Counts, and the bulk changes that follow them."""

from datetime import UTC, datetime

from aiohttp import test_utils, web

import raftqueue
from tests.support import PATIENCE_SECONDS, SERVER, Case


class CountTests(Case):
    async def test_a_count_adds_up_its_pages(self):
        async def respond(request):
            page = {"count": 2} if request.query.get("cursor") == "a" else {"count": 40, "next": "a"}
            return web.json_response(page | {"countedAt": "2030-01-31T12:00:00.000Z"})

        async with test_utils.RawTestServer(respond) as server:
            count = await self.connect(str(server.make_url(""))).count_jobs()
        self.assertEqual(raftqueue.JobCount(42, datetime(2030, 1, 31, 12, tzinfo=UTC)), count)

    async def test_a_change_leaves_out_the_jobs_after_its_count(self):
        first = await self.enqueue(state="dead", error="no")
        await self.client.cancel_job(await self.enqueue())
        count = await self.client.count_jobs(self.queue, action="retry")
        later = await self.enqueue(state="dead", error="no")
        with raftqueue.Client(SERVER, request_timeout=PATIENCE_SECONDS) as client:
            self.assertEqual([first], [job.id for job in client.list_jobs(self.queue, failed_before=count.counted_at)])
            self.assertEqual(1, client.count_jobs(ids=[later], retrying=False).count)
            self.assertEqual(0, client.count_jobs(self.queue, schedule="other").count)
            operation = client.wait_for_operation(client.change_jobs("retry", self.queue, counted_at=count.counted_at))
        self.assertEqual((1, raftqueue.Operation(1, 1, 0)), (count.count, operation))

    async def test_an_operation_says_why_it_skipped_jobs(self):
        await self.enqueue()
        operation = await self.client.wait_for_operation(await self.client.change_jobs("move", self.queue, to=self.queue))
        self.assertEqual({"sameQueue": 1}, operation.skipped_by)

    async def test_no_ids_do_not_select_every_job(self):
        await self.enqueue()
        self.assertRaises(ValueError, self.client.list_jobs, ids=[])
        with self.assertRaises(ValueError):
            await self.client.count_jobs(ids=[])
        with self.assertRaises(raftqueue.RequestFailedError):
            await self.client.change_jobs("cancel", self.queue, ids=[])
