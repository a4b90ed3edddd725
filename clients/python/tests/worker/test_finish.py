"""Outcomes that travel with the next lease request. With one slot and no prefetch, every outcome can."""

import asyncio

import raftqueue
from tests.support import NEVER_AGAIN, Case, api, carried, new_name, until


def once_with_finish(action):
    """Returns a fault for the first request that carries outcomes. `action` may be a function of that request."""
    remaining = [action]

    def fault(request):
        if remaining and carried(request):
            return remaining.pop()(request) if callable(action) else remaining.pop()
        return None

    return fault


class FinishTests(Case):
    def start_one_slot(self, handler, proxy, queues=None, **options):
        return self.start(handler, queues, servers=proxy.url, concurrency=1, max_prefetch=0, lease=600, **options)

    async def test_each_kind_of_outcome_is_carried_by_a_request_that_does_not_wait(self):
        def handle(job):
            job.log("line")
            if job.payload == "nack":
                raise raftqueue.PermanentError("Broken.")
            return raftqueue.Reschedule(3600) if job.payload == "reschedule" else "done"

        proxy = await self.proxy()
        rescheduled, dead, succeeded = await self.enqueue_all(["reschedule", "nack", "ack"])
        self.start_one_slot(handle, proxy)
        self.assertEqual(("done", "Broken."), (await self.result(succeeded), (await self.death(dead)).error))
        self.assertEqual(1, (await self.client.get_job(rescheduled)).runs)
        self.assertEqual(["line"], [line.message for line in (await self.client.get_job_log(succeeded)).lines])
        sent = [(list(request.body["finish"]), request.body["waitMs"]) for request in proxy.requests if carried(request)]
        self.assertEqual([(["reschedules"], 0), (["nacks"], 0), (["acks"], 0)], sent)
        self.assertEqual({"/v1/leases"}, {request.path for request in proxy.requests})

    async def test_an_outcome_waits_neither_for_a_long_poll_nor_for_another_handler(self):
        proxy = await self.proxy(lambda request: "freeze" if request.path == "/v1/leases" and len(proxy.requests) > 1 else None)

        async def handle(job):
            await until(lambda: job.payload == "short" and len(proxy.requests) > 1)

        _, short = await self.enqueue_all(["endless", "short"])
        self.start(handle, servers=proxy.url, concurrency=3, lease=600)
        await self.result(short)
        self.assertEqual(1, len(proxy.sent_to("/ack")))
        proxy.stop_faults()

    async def test_after_a_lost_response_the_request_is_repeated_and_its_outcome_is_also_sent_separately(self):
        proxy, follow_ups, runs = await self.proxy(once_with_finish("lose")), new_name(), []

        def handle(job):
            runs.append((job.payload, job.attempt))
            job.then(follow_ups, job.payload)

        ids = await self.enqueue_all([1, 2])
        self.start_one_slot(handle, proxy)
        await self.result(ids[1])
        self.assertEqual([(1, 1), (2, 1)], runs)
        self.assertEqual([1, 2], sorted(await until(lambda: len(found := self.payloads(follow_ups)) >= 2 and found)))
        lost, repeated = proxy.sent_to("/leases")[1:3]
        self.assertEqual((lost, carried(lost)), (repeated, proxy.sent_to("/ack")[0].body["acks"]))

    async def test_a_rejected_request_is_repeated_without_outcomes_under_a_new_key(self):
        proxy = await self.proxy(once_with_finish((413, {"code": "payload_too_large"})))
        ids = await self.enqueue_all([1, 2])
        self.start_one_slot(lambda job: job.attempt, proxy)
        self.assertEqual([1, 1], [await self.result(job_id) for job_id in ids])
        rejected, repeated, later = proxy.sent_to("/leases")[1:4]
        self.assertEqual([1, 0, 1], [len(carried(request)) for request in (rejected, repeated, later)])
        self.assertNotEqual(rejected.key, repeated.key)

    async def test_a_rejection_of_the_plain_request_too_fails_the_worker(self):
        def fault(request):
            return (400, {"code": "invalid_request"}) if request.path == "/v1/leases" and len(proxy.requests) > 1 else None

        proxy, job_id = await self.proxy(fault), await self.enqueue()
        self.start_one_slot(lambda job: "done", proxy)
        await until(self.running.done)
        self.assertIsInstance(self.running.exception(), raftqueue.RequestFailedError)
        self.assertEqual(("done", 3), (await self.result(job_id), len(proxy.sent_to("/leases"))))

    async def test_an_outcome_without_a_final_result_is_sent_separately(self):
        for status in ("not_applied", "unknown", None):

            def respond(request, status=status):
                results = [{"token": item["token"], "status": status} for item in carried(request) if status]
                return 200, {"jobs": [], "results": results, "retryAfterMs": 1}

            proxy = await self.proxy(once_with_finish(respond))
            worker = self.start_one_slot(lambda job: job.attempt, proxy)
            self.assertEqual((1, 1), (await self.result(await self.enqueue()), len(proxy.sent_to("/ack"))))
            worker.stop()
            await self.running

    async def test_the_worker_waits_as_long_as_an_overloaded_node_asks(self):
        proxy = await self.proxy(once_with_finish((200, {"jobs": [], "results": [], "retryAfterMs": 3_600_000})))
        worker = self.start_one_slot(lambda job: None, proxy)
        await self.result(await self.enqueue())
        await asyncio.sleep(0.1)
        worker.stop()
        await self.running
        self.assertEqual(2, len(proxy.sent_to("/leases")))

    async def test_an_invalid_or_forbidden_outcome_fails_only_its_own_job(self):
        token = api("POST", "tokens", {"name": new_name(), "roles": ["work", "enqueue"], "queues": [self.queue]})["token"]

        async def handle(job):
            if job.payload:
                job.then(**job.payload)

        payloads = [{"queue": "forbidden-queue"}, {"queue": self.queue, "priority": 10}, None]
        forbidden, invalid, good = await self.enqueue_all(payloads, max_attempts=1)
        proxy = await self.proxy()
        self.start(handle, servers=proxy.url, token=token, concurrency=3, lease=600)
        await self.result(good)
        self.assertIn("forbidden-queue", (await self.death(forbidden)).error)
        self.assertIn("priority", (await self.death(invalid)).error)
        self.assertEqual(3, len(carried(proxy.requests[1])))

    async def test_a_stopping_worker_confirms_a_carried_outcome_and_releases_the_grant(self):
        for action in ("hold", "freeze"):
            self.queue = new_name()
            proxy = await self.proxy(once_with_finish(action))
            ids = await self.enqueue_all([1, 2], retry=NEVER_AGAIN)
            worker = self.start_one_slot(lambda job: None, proxy)
            await until(lambda proxy=proxy, action=action: proxy.held if action == "hold" else len(proxy.requests) > 1)
            with self.assertNoLogs("raftqueue", "WARNING"):
                worker.stop()
                await self.running
            jobs = [await self.client.get_job(job_id) for job_id in ids]
            self.assertEqual([("succeeded", 1), ("ready", 0)], [(job.state, job.attempt) for job in jobs])

    async def test_requests_without_keys_carry_outcomes_too(self):
        proxy, job_id = await self.proxy(), await self.enqueue()
        self.start_one_slot(lambda job: None, proxy, [self.queue, *(new_name() for _ in range(15))])
        await self.result(job_id)
        self.assertEqual([None], [request.key for request in proxy.requests if carried(request)])
