"""Bounds, monthly runs, conditions, listing and backfill of schedules."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import raftqueue
from tests.support import PATIENCE_SECONDS, SERVER, Case, api, first, new_name

JANUARY = datetime(2096, 1, 31, 9, tzinfo=ZoneInfo("Europe/Berlin"))
PAST = datetime(2024, 1, 31, tzinfo=UTC)
PAST_RUNS = [PAST, datetime(2024, 2, 29, tzinfo=UTC), datetime(2024, 3, 31, tzinfo=UTC)]
PAST_END = datetime(2024, 4, 30, tzinfo=UTC)


@raftqueue.task("python-billing")
def bill(customer: int) -> None: ...


class ScheduleTests(Case):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.name = new_name()

    async def put(self, payload=None, client=None, **options):
        options = {"every_months": 1, "start_at": JANUARY, "time_zone": "Europe/Berlin", **options}
        return await (client or self.client).put_schedule(self.name, self.queue, payload, **options)

    async def put_past(self):
        return await self.put("bill", start_at=PAST, end_at=PAST_END, time_zone=None)

    async def fails(self, code, call):
        with self.assertRaises(raftqueue.RequestFailedError) as caught:
            await call
        self.assertEqual(code, caught.exception.code)

    async def test_a_monthly_schedule_of_a_task_runs_from_its_start_until_before_its_end(self):
        end = JANUARY.replace(month=4, day=30)
        schedule = await self.client.put_schedule(
            self.name, bill.bind(7), every_months=1, start_at=JANUARY, end_at=end, time_zone="Europe/Berlin"
        )
        self.assertEqual([JANUARY, JANUARY.replace(month=2, day=29), JANUARY.replace(month=3)], schedule.next_runs)
        self.assertEqual((1, JANUARY, end), (schedule.every_months, schedule.start_at, schedule.end_at))
        self.assertEqual(("all", False, {"customer": 7}), (schedule.missed, schedule.ended, schedule.raw["job"]["payload"]))
        ended = await self.put_past()
        self.assertEqual((True, []), (ended.ended, ended.next_runs))

    async def test_a_write_needs_its_condition_to_hold(self):
        client, name = self.client, self.name
        await self.fails("version_mismatch", self.put(if_match="*"))
        stale = await self.put(1, create_only=True)
        await self.fails("version_mismatch", self.put(2, create_only=True))
        await self.put(3, if_match=stale.etag)
        current = await self.put(4, if_match="*")
        await self.fails("version_mismatch", self.put(5, if_match=stale.etag))
        for write in (client.pause_schedule, client.resume_schedule, client.run_schedule, client.delete_schedule):
            await self.fails("version_mismatch", write(name, if_match=stale.etag))
            await write(name, if_match=current.etag)
        self.assertEqual([4], self.payloads())
        await self.fails("schedule_not_found", client.delete_schedule(name, if_match="*"))

    async def test_an_update_changes_the_queue_and_the_payload(self):
        before = await self.put(b"\xff", type="bill", end_at=JANUARY.replace(year=2099))
        after = await self.client.update_schedule(before, queue=f"{self.name}.gold", payload={"plan": "gold"})
        job = {"type": "bill", "payload": {"plan": "gold"}}
        self.assertEqual({**before.raw, "queue": f"{self.name}.gold", "job": job, "etag": after.etag}, after.raw)

    async def test_an_update_keeps_everything_else(self):
        job = {"type": "bill", "headers": {"a": "b"}, "retry": raftqueue.Backoff("fixed"), "overlap": "skip", "missed": "skip"}
        for payload, timing in [
            ({"id": 2**63, "note": None}, {}),
            (b"\xff", {"every_months": None, "time_zone": None, "cron": "0 9 1-7 * MON", "day_match": "both"}),
            (None, {"every_months": None, "time_zone": None, "every": timedelta(days=1)}),
        ]:
            with self.subTest(payload):
                await self.put(payload, **job, **timing)
                before = await self.client.pause_schedule(self.name)
                self.assertEqual(before, await self.client.update_schedule(before))
                ending = await self.client.update_schedule(before, end_at=JANUARY.replace(year=2099))
                self.assertEqual({**before.raw, "endAt": "2099-01-31T08:00:00.000Z", "etag": ending.etag}, ending.raw)
                await self.fails("version_mismatch", self.client.update_schedule(before, end_at=JANUARY))
                endless = await self.client.update_schedule(ending, end_at=None)
                self.assertEqual({**before.raw, "etag": endless.etag}, endless.raw)
        await self.client.delete_schedule(self.name)
        await self.fails("version_mismatch", self.client.update_schedule(endless, end_at=JANUARY))

    async def test_an_update_does_not_remove_a_hidden_payload(self):
        before = await self.put("secret")
        token = api("POST", "tokens", {"name": new_name(), "roles": ["read", "operate"], "queues": ["*"], "payloads": False})
        client = self.connect(SERVER, token=token["token"])
        with self.assertRaisesRegex(raftqueue.AccessDeniedError, "would remove its payload"):
            await client.update_schedule(await client.get_schedule(self.name), end_at=JANUARY)
        self.assertEqual(before, await self.client.get_schedule(self.name))

    async def test_invalid_arguments_send_nothing(self):
        schedule, proxy = await self.put(), await self.proxy()
        client, naive = self.connect(proxy.url), JANUARY.replace(tzinfo=None)
        for error, call in [
            (ValueError, self.put(client=client, end_at=naive)),
            (ValueError, client.backfill_schedule(self.name, naive, JANUARY)),
            (ValueError, client.delete_schedule(self.name, if_match="")),
            (ValueError, client.delete_schedule(self.name, if_match='a", "b')),
            (TypeError, self.put(client=client, if_match="*", create_only=True)),
            (TypeError, client.update_schedule(schedule, priority=1)),
        ]:
            with self.assertRaises(error):
                await call
        await self.fails("upgrade_required", client.update_schedule(replace(schedule, etag=""), end_at=JANUARY))
        self.assertEqual([], proxy.requests)

    async def test_a_listing_keeps_its_filters_on_every_page(self):
        names, other = [f"{self.name}-a{number:03}" for number in range(101)], new_name()
        schedules = [*((name, self.queue) for name in names), (f"{self.name}-az", other), (f"{self.name}-b", self.queue)]
        await asyncio.gather(*(self.client.put_schedule(*each, every_months=1, start_at=JANUARY) for each in schedules))
        proxy = await self.proxy()
        listing = self.connect(proxy.url).list_schedules(prefix=f"{self.name}-a", queue=self.queue)
        self.assertEqual(names, [schedule.name async for schedule in listing])
        self.assertGreater(len(proxy.requests), 1)

    async def test_a_backfill_enqueues_what_its_dry_run_showed(self):
        await self.put_past()
        period = self.name, PAST - timedelta(days=99), PAST_END + timedelta(days=99)
        shown = await self.client.backfill_schedule(*period, dry_run=True)
        self.assertEqual([raftqueue.BackfillJob(time, None) for time in PAST_RUNS], shown.jobs)
        done = await self.client.backfill_schedule(*period, if_match=shown.etag, idempotency_key=self.name)
        self.assertEqual(PAST_RUNS, [(await self.client.get_job(job.id)).scheduled_for for job in done.jobs])
        self.assertEqual(done, await self.client.backfill_schedule(*period, if_match=shown.etag, idempotency_key=self.name))
        await self.put("changed", start_at=PAST)
        await self.fails("version_mismatch", self.client.backfill_schedule(*period, if_match=shown.etag))
        self.assertEqual(["bill"] * 3, self.payloads())

    async def test_both_clients_survive_the_loss_of_every_first_response(self):
        for is_blocking in (False, True):
            with self.subTest(is_blocking=is_blocking):
                name, queue = new_name(), new_name()
                proxy = await self.proxy(lambda request: "lose" if len(proxy.requests) % 2 else None)  # noqa: B023
                call = self.caller(proxy.url, is_blocking)
                created = await call("put_schedule", name, queue, 1, every_months=1, start_at=PAST, create_only=True)
                ended = await call("update_schedule", created, end_at=PAST_END)
                backfill = await call("backfill_schedule", name, PAST, PAST_END)
                await call("delete_schedule", name, if_match=ended.etag)
                self.assertEqual((3, [1, 1, 1], 8), (len(backfill.jobs), self.payloads(queue), len(proxy.requests)))

    async def test_an_unconditional_put_or_delete_has_no_key(self):
        proxy = await self.proxy(first(self.name, "lose"))
        client = self.connect(proxy.url)
        await self.put(client=client)
        await client.delete_schedule(self.name)
        self.assertEqual([None] * 3, [request.key for request in proxy.requests])

    def caller(self, server, is_blocking):
        if not is_blocking:
            client = self.connect(server)
            return lambda method, *arguments, **options: getattr(client, method)(*arguments, **options)
        client = self.enterContext(raftqueue.Client(server, request_timeout=PATIENCE_SECONDS, retry_for=PATIENCE_SECONDS))
        return lambda method, *arguments, **options: asyncio.to_thread(getattr(client, method), *arguments, **options)
