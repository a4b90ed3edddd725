// Bounds, monthly runs, conditions, listing and backfill of schedules.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { RaftQueue } from "raftqueue";
import { api, client, jobsIn, startProxy, uniqueName } from "../support.mjs";

const monthly = { everyMonths: 1, startAt: new Date("2096-01-31T09:00+01:00"), timeZone: "Europe/Berlin" };
const past = { everyMonths: 1, startAt: "2024-01-31T00:00:00Z", endAt: "2024-04-30T00:00:00Z" };
const pastRuns = ["2024-01-31", "2024-02-29", "2024-03-31"].map((day) => `${day}T00:00:00.000Z`);
const period = { from: new Date("2023-01-01"), to: "2025-01-01T00:00:00Z" };
const mismatch = { name: "RequestFailedError", code: "version_mismatch" };

/** The schedule and its queue have the same name. */
const put = (name, payload, options, timing = monthly, owner = client) =>
  owner.putSchedule(name, { ...timing, queue: name, job: { payload } }, options);

const payloadsIn = async (queue) => (await jobsIn(queue)).map(({ payload }) => payload);

describe("schedules", { concurrency: true }, () => {
  test("a monthly schedule runs from its start until before its end", async () => {
    const schedule = await put(uniqueName(), 1, {}, { ...monthly, endAt: "2096-04-30T09:00:00+02:00" });
    const nextRuns = ["2096-01-31T08:00:00.000Z", "2096-02-29T08:00:00.000Z", "2096-03-31T07:00:00.000Z"];
    const bounds = { startAt: nextRuns[0], endAt: "2096-04-30T07:00:00.000Z" };
    assert.deepEqual(schedule, { ...schedule, ...bounds, everyMonths: 1, missed: "all", nextRuns });
    const ended = await put(uniqueName(), 1, {}, past);
    assert.deepEqual([schedule.ended, ended.ended, ended.nextRuns], [undefined, true, []]);
  });

  test("a write needs its condition to hold", async () => {
    const name = uniqueName();
    await assert.rejects(put(name, 0, { ifMatch: "*" }), mismatch);
    const stale = await put(name, 1, { createOnly: true });
    await assert.rejects(put(name, 2, { createOnly: true }), mismatch);
    await put(name, 3, { ifMatch: stale.etag });
    const current = await put(name, 4, { ifMatch: "*" });
    await assert.rejects(put(name, 5, { ifMatch: stale.etag }), mismatch);
    for (const write of ["pauseSchedule", "resumeSchedule", "runSchedule", "deleteSchedule"]) {
      await assert.rejects(client[write](name, { ifMatch: stale.etag }), mismatch);
      await client[write](name, { ifMatch: current.etag });
    }
    assert.deepEqual(await payloadsIn(name), [4]);
    await assert.rejects(client.deleteSchedule(name, { ifMatch: "*" }), { code: "schedule_not_found" });
  });

  for (const [kind, payload, timing] of [
    ["a long integer", { id: JSON.rawJSON("9223372036854775807"), note: null }, monthly],
    ["a binary payload", Uint8Array.of(255), { startAt: monthly.startAt, cron: "0 9 1-7 * MON", dayMatch: "both" }],
    ["no payload", undefined, { everyMs: 86_400_000, startAt: monthly.startAt }],
  ]) {
    test(`an update keeps everything else, with ${kind}`, async () => {
      const [name, endAt] = [uniqueName(), "2099-01-31T08:00:00.000Z"];
      const job = { type: "bill", payload, headers: { a: "b" }, retry: { backoff: "fixed" } };
      await client.putSchedule(name, { ...timing, queue: name, job, overlap: "skip", missed: "skip" });
      const before = await client.pauseSchedule(name);
      assert.deepEqual(await client.updateSchedule(before, { startAt: undefined }), before);
      const ending = await client.updateSchedule(before, { endAt: new Date(endAt) });
      assert.deepEqual(ending, { ...before, endAt, etag: ending.etag });
      await assert.rejects(client.updateSchedule(before, { endAt }), mismatch);
      const endless = await client.updateSchedule(ending, { endAt: null });
      assert.deepEqual(endless, { ...before, etag: endless.etag });
      await client.deleteSchedule(name);
      await assert.rejects(client.updateSchedule(endless, { endAt }), mismatch);
    });
  }

  test("an update does not remove a hidden payload", async () => {
    const before = await put(uniqueName(), "secret");
    const { token } = await api("POST", "tokens", {
      name: uniqueName(),
      roles: ["read", "operate"],
      queues: ["*"],
      payloads: false,
    });
    const blind = new RaftQueue({ token });
    const update = blind.updateSchedule(await blind.getSchedule(before.name), { endAt: monthly.startAt });
    await assert.rejects(update, { code: "forbidden", message: /would remove its payload/ });
    assert.deepEqual(await client.getSchedule(before.name), before);
  });

  test("invalid arguments send nothing", async (t) => {
    const name = uniqueName();
    const [schedule, { client: proxied, requests }, invalid] = [await put(name), await startProxy(t), new Date(NaN)];
    await assert.rejects(put(name, 1, {}, { ...monthly, endAt: invalid }, proxied), RangeError);
    await assert.rejects(proxied.updateSchedule(schedule, { endAt: invalid }), RangeError);
    await assert.rejects(proxied.backfillSchedule(name, { ...period, to: invalid }), RangeError);
    for (const options of [...[undefined, null, "", 'a", "b'].map((ifMatch) => ({ ifMatch })), { createOnly: true }])
      await assert.rejects(proxied.deleteSchedule(name, options), TypeError);
    await assert.rejects(put(name, 1, { ifMatch: "*", createOnly: true }, monthly, proxied), TypeError);
    await assert.rejects(proxied.updateSchedule(schedule, { job: {} }), TypeError);
    await assert.rejects(proxied.updateSchedule({ ...schedule, etag: undefined }, {}), { code: "upgrade_required" });
    assert.deepEqual(requests, []);
  });

  test("a listing keeps its filters on every page", async (t) => {
    const queue = uniqueName();
    const names = Array.from({ length: 101 }, (_, number) => `${queue}-a${100 + number}`);
    await Promise.all([...names, `${queue}-b`].map((name) => client.putSchedule(name, { ...monthly, queue, job: {} })));
    await put(`${queue}-az`);
    const proxy = await startProxy(t);
    assert.deepEqual(
      await Array.fromAsync(proxy.client.listSchedules({ prefix: `${queue}-a`, queue }), ({ name }) => name),
      names,
    );
    assert.ok(proxy.requests.length > 1);
  });

  test("a backfill enqueues what its dry run showed", async () => {
    const { name } = await put(uniqueName(), "bill", {}, past);
    const shown = await client.backfillSchedule(name, { ...period, dryRun: true });
    assert.deepEqual(
      shown.jobs,
      pastRuns.map((scheduledFor) => ({ scheduledFor })),
    );
    const backfill = (idempotencyKey) => client.backfillSchedule(name, { ...period, ifMatch: shown.etag, idempotencyKey });
    const done = await backfill(name);
    assert.deepEqual(await Promise.all(done.jobs.map(async ({ id }) => (await client.getJob(id)).scheduledFor)), pastRuns);
    assert.deepEqual(await backfill(name), done);
    await put(name, "changed", {}, past);
    await assert.rejects(backfill(), mismatch);
    assert.deepEqual(await payloadsIn(name), ["bill", "bill", "bill"]);
  });

  test("conditional writes and a backfill survive the loss of their first responses", async (t) => {
    const name = uniqueName();
    const proxy = await startProxy(t, async (_, forward) => (proxy.requests.length % 2 ? (await forward(), "drop") : undefined));
    const created = await put(name, 1, { createOnly: true }, { ...past, endAt: undefined }, proxy.client);
    const ended = await proxy.client.updateSchedule(created, { endAt: past.endAt });
    const { jobs } = await proxy.client.backfillSchedule(name, period);
    await proxy.client.deleteSchedule(name, { ifMatch: ended.etag });
    assert.deepEqual([jobs.length, await payloadsIn(name), proxy.requests.length], [3, [1, 1, 1], 8]);
  });

  test("an unconditional put or delete has no key", async (t) => {
    const proxy = await startProxy(t);
    await proxy.client.deleteSchedule((await put(uniqueName(), 1, {}, monthly, proxy.client)).name);
    assert.deepEqual(
      proxy.requests.map(({ key }) => key),
      [undefined, undefined],
    );
  });
});
