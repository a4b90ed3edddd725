"""The cluster's rules against lost and reordered work, through the client's fields and filters."""

import raftqueue
from tests.support import Case, api, new_name

REPLACE = raftqueue.Unique("document", on_conflict="replace")


class OrderAndRetentionTests(Case):
    def lease(self):
        [job] = api("POST", "leases", {"queues": [self.queue], "leaseMs": 600_000})["jobs"]
        return job["lease"]["token"]

    async def listed(self, **filters):
        return [job async for job in self.client.list_jobs(self.queue, **filters)]

    async def deleted(self, **filters):
        return (await self.client.wait_for_operation(await self.client.delete_jobs(self.queue, **filters))).changed

    async def test_a_replacement_is_the_next_run_of_a_rescheduled_job(self):
        successors = []

        async def handler(job):
            if job.payload == 2:
                return "indexed"
            successors.append(await self.client.get_job(await self.enqueue(2, unique=REPLACE)))
            return raftqueue.Reschedule(3600)

        first = await self.enqueue(1, unique=REPLACE)
        with self.assertNoLogs("raftqueue", "WARNING"):
            self.start(handler)
            self.assertIsNone(await self.result(first))
            [successor] = successors
            self.assertEqual("indexed", await self.result(successor.id))
        self.assertEqual(("blocked", "predecessor", first), (successor.state, successor.reason, successor.predecessor))

    async def test_a_held_group_is_counted_listed_and_released(self):
        await self.client.put_queue(self.queue, on_dead="hold")
        await self.enqueue(state="dead")
        dead, waiting = await self.enqueue_all([1, 2], group="ada")
        api("POST", "leases/nack", {"nacks": [{"token": self.lease(), "dead": True}]})
        self.assertEqual([(dead, True)], [(job.id, job.holds_group) for job in await self.listed(holds_group=True)])
        self.assertEqual(1, (await self.client.get_queue(self.queue)).held_groups)
        self.assertEqual(1, await self.deleted(holds_group=True))
        self.assertEqual("ready", (await self.client.get_job(waiting)).state)

    async def test_jobs_with_unread_messages_are_counted_listed_and_deleted(self):
        unread, _ = await self.enqueue_all([1, 2])
        await self.client.send(unread, "paid")
        api("POST", "leases/ack", {"acks": [{"token": self.lease()}, {"token": self.lease()}]})
        self.assertEqual([(unread, 1)], [(job.id, job.unread_messages) for job in await self.listed(unread_messages=True)])
        self.assertEqual(1, (await self.client.get_queue(self.queue)).jobs_with_unread_messages)
        self.assertEqual(1, await self.deleted(unread_messages=True))

    async def test_a_dead_saga_stays_in_its_queue_and_starts_over_with_another_payload(self):
        await self.client.put_queue(self.queue, dead_letter_queue=new_name())
        job_id = await self.enqueue("wrong")
        api("POST", "leases/nack", {"nacks": [{"token": self.lease(), "dead": True, "resumeState": {"steps": {"a": 1}}}]})
        await self.client.send(job_id, "paid")
        with self.assertRaises(TypeError):
            await self.client.clear_resume_state(job_id, payload=None)
        with self.assertRaisesRegex(raftqueue.RequestFailedError, "messages"):
            await self.client.clear_resume_state(job_id, payload="right")
        job = await self.client.clear_resume_state(job_id, payload="right", messages="keep")
        self.assertEqual(("dead", "right", None), (job.state, job.payload, job.resume_state))
        self.assertEqual(b"\xff", (await self.client.clear_resume_state(job_id, payload=b"\xff", messages="delete")).payload)
