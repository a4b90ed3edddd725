"""The recipes of docs/guides/waiting.md."""

from datetime import timedelta

import raftqueue
from tests.support import Case, until


class RecipeTests(Case):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.worker = raftqueue.Worker(self.queue)

    async def until_waiting(self, job_id):
        await self.job_where(job_id, lambda job: job["state"] == "blocked")

    async def complete(self, key, result):
        event = await self.client.find_job(self.queue, key)
        await self.client.complete_job(event.id, result)

    async def test_a_reminder_while_an_approval_stays_open(self):
        reminders = []

        async def schedule_reminder(approval_id):
            await self.client.enqueue(self.queue, approval_id, type="remind", delay=0.1, unique=f"remind-{approval_id}")

        @self.worker.handler("expense")
        async def expense(job):
            approval_id = await job.create_external_async("approval", unique="expense-7", expire_after=timedelta(days=7))
            await job.step_async("schedule reminder", schedule_reminder, approval_id)
            return job.wait_for_event("approval", approval_id).result

        @self.worker.handler("remind")
        async def remind(job):
            approval = await self.client.get_job(job.payload)
            if approval.state == "blocked":
                reminders.append(approval.id)

        self.run_worker(self.worker)
        job_id = await self.enqueue(type="expense")
        [approval_id] = await until(lambda: reminders)
        await self.complete("expense-7", "approved")
        self.assertEqual("approved", await self.result(job_id))
        await self.result(await self.enqueue(approval_id, type="remind"))
        self.assertEqual([approval_id], reminders)

    async def test_compensation_after_a_child_has_died(self):
        cancelled = []

        @self.worker.handler("trip")
        def trip(job):
            children = [raftqueue.NewJob(part, type="book") for part in job.payload]
            bookings = job.wait_for_jobs("bookings", children, on_failure="run")
            if all(booking.succeeded for booking in bookings):
                return
            for booking in bookings:
                if booking.succeeded:
                    job.step(f"cancel {booking.result}", cancelled.append, booking.result)
            raise raftqueue.PermanentError("The trip could not be booked.")

        @self.worker.handler("book")
        def book(job):
            if job.payload == "hotel":
                raise raftqueue.PermanentError("Sold out.")
            return f"{job.payload}-1"

        self.run_worker(self.worker)
        await self.death(await self.enqueue(["flight", "hotel", "car"], type="trip"))
        self.assertEqual(["flight-1", "car-1"], cancelled)

    async def test_several_votes(self):
        @self.worker.handler("decide")
        def decide(job):
            # All events exist before the first wait, so the votes can arrive in any order.
            events = {voter: job.create_external(voter, unique=f"{job.id}:{voter}") for voter in job.payload}
            return [job.wait_for_event(voter, event_id).result for voter, event_id in events.items()]

        self.run_worker(self.worker)
        job_id = await self.enqueue(["ada", "grace"], type="decide")
        await self.until_waiting(job_id)
        await self.complete(f"{job_id}:grace", "no")
        await self.complete(f"{job_id}:ada", "yes")
        self.assertEqual(["yes", "no"], await self.result(job_id))

    async def test_a_total_beside_a_cursor(self):
        @self.worker.handler("sum")
        def add_up(job):
            cursor = job.cursor("rows", {"row": 0, "total": 0})
            while (row := cursor.value["row"]) < len(job.payload):
                if row == 2 and job.attempt == 1:
                    raise raftqueue.RetryError("The database is restarting.", delay=0)
                cursor.advance({"row": row + 1, "total": cursor.value["total"] + job.payload[row]})
            return cursor.value["total"]

        self.run_worker(self.worker)
        self.assertEqual(1111, await self.result(await self.enqueue([1, 10, 100, 1000], type="sum")))

    async def test_a_changed_wait_under_a_new_job_type(self):
        def refund(job):
            return job.wait_for_event("manager", job.create_external("manager", unique=f"{job.id}:manager")).result

        def refund_v2(job):
            return job.wait_for_event("finance", job.create_external("finance", unique=f"{job.id}:finance")).result

        self.worker.handler("refund")(refund)
        self.run_worker(self.worker)
        old_id = await self.enqueue(type="refund")
        await self.until_waiting(old_id)
        self.worker.stop()
        await self.running

        # The new release keeps the old handler until its last job has finished.
        worker = raftqueue.Worker(self.queue)
        worker.handler("refund")(refund)
        worker.handler("refund-v2")(refund_v2)
        self.run_worker(worker)
        new_id = await self.enqueue(type="refund-v2")
        await self.until_waiting(new_id)
        await self.complete(f"{old_id}:manager", "old")
        await self.complete(f"{new_id}:finance", "new")
        self.assertEqual(["old", "new"], [await self.result(old_id), await self.result(new_id)])

    async def test_a_sender_finds_the_current_event_of_a_reused_key(self):
        for result in ("first", "second"):
            event_id = await self.enqueue(external=True, unique="order-42")
            await self.complete("order-42", result)
            self.assertEqual(result, await self.result(event_id))
