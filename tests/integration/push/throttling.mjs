// Which responses slow a queue down, and what happens to the other queues meanwhile.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { api, countsOf, enqueueMany, listen, reply, until, url, work } from "./support.mjs";

const immediately = { backoff: "fixed", baseMs: 1, jitter: 0 };
const hang = () => {};

for (const [name, fail, concurrency] of [
  ["429", reply(429), 1],
  ["429 with Retry-After", reply(429, "", { "Retry-After": 1 }), 1],
  ["500", reply(500), 10],
  ["timeouts", hang, 10],
]) {
  test(`two queues with ${name} do not starve a later one`, async (t) => {
    const failing = await Promise.all(
      [1, 2].map(() => enqueueMany(50, { payload: "sms", maxAttempts: 1000, retry: immediately })),
    );
    const mail = await enqueueMany(20);
    let [failures, mails] = [0, 0];
    await listen(t, async (response, payload) => {
      if (payload !== "sms") return response.end(String(mails++));
      failures++;
      await sleep(20);
      fail(response);
    });
    work(t, [...failing, mail, "--url", url, "--concurrency", concurrency, "--timeout", "1s"]);
    await until(() => mails >= 20 || failures > 60 + 10 * concurrency);
    assert.ok(mails >= 20, `${mails} mails were sent during ${failures} failures.`);
  });
}

for (const [name, handle, slowsDown, job] of [
  ...[429, 502, 503, 504].map((status) => [status, reply(status), true]),
  ["a broken connection", (response) => response.destroy(), true],
  ["the job's own timeout", hang, true, { timeoutMs: 1000 }],
  ...[400, 404, 409, 500].map((status) => [status, reply(status), false]),
  ["503 that forbids a retry", reply(503, "", { "RaftQueue-Retry": "false" }), true],
]) {
  test(`${name} fails the attempt, and ${slowsDown ? "slows" : "does not slow"} the queue down`, async (t) => {
    const queue = await enqueueMany(3, { maxAttempts: 1, ...job });
    await listen(t, handle);
    const pusher = work(t, [queue, "idle", "--url", url, "--drain"]);
    await pusher.exited;
    assert.deepEqual([(await countsOf(queue)).dead, pusher.output.includes("slows down")], [3, slowsDown]);
  });
}

test("409 with Retry-After affects no other job", async (t) => {
  const queue = await enqueueMany(300);
  await listen(t, reply(409, "", { "Retry-After": 3600 }));
  const pusher = work(t, [queue, "--url", url, "--concurrency", "10"]);
  await until(async () => (await countsOf(queue)).scheduled === 300);
  assert.doesNotMatch(pusher.output, /slows down/);
});

test("409 with Retry-After does not cost its queue the priority", async (t) => {
  const queues = [await enqueueMany(20, { payload: "poll" }), await enqueueMany(500)];
  const payloads = [];
  await listen(t, (response, payload) => {
    payloads.push(payload);
    reply(payload === "poll" ? 409 : 204, "", { "Retry-After": 3600 })(response);
  });
  work(t, [...queues, "--url", url, "--max-prefetch", "0"]);
  await until(() => payloads.length >= 20);
  assert.deepEqual(payloads.slice(0, 20), Array(20).fill("poll"));
});

for (const status of [429, 503]) {
  for (const headers of [{}, { "Retry-After": 3600 }]) {
    test(`${status} with the headers ${JSON.stringify(headers)} slows the queue down to single probes`, async (t) => {
      const queue = await enqueueMany(300);
      let requests = 0;
      await listen(t, (response) => reply(status, String(++requests), headers)(response));
      const pusher = work(t, [queue, "--url", url, "--concurrency", "10"]);
      await until(() => pusher.output.includes("slows down to one request every 1 s") || requests >= 300);
      assert.ok(requests <= 30, `${requests} requests were rejected.`);
    });
  }
}

test("an application that disappears during a fast backlog costs few attempts", async (t) => {
  const queue = await enqueueMany(1000);
  let [requests, failures, isRestored] = [0, 0, false];
  await listen(t, (response) => reply(++requests > 500 && !isRestored && ++failures ? 502 : 204)(response));
  work(t, [queue, "--url", url, "--concurrency", "10"]);
  await until(() => failures > 0);
  await sleep(3000);
  assert.ok(failures <= 30, `${failures} attempts failed.`);
  await until(async () => (await countsOf(queue)).leased === 0);
  isRestored = true;
  await until(async () => (await countsOf(queue)).succeeded === 1000);
});

test("prefetched jobs are returned when their queue slows down", async (t) => {
  const queue = await enqueueMany(1000, { retry: { baseMs: 1 } });
  let requests = 0;
  await listen(t, (response) => reply(++requests % 97 === 0 ? 502 : 204)(response));
  // With one slot, only a prefetched job can be leased before its queue slows down.
  work(t, [queue, "--url", url]);
  await until(async () => (await countsOf(queue)).succeeded === 1000);
  const { jobs } = await api(`jobs?queue=${queue}&limit=1000&fields=attempt,attempts`);
  assert.ok(jobs.some(({ attempts }) => attempts.some(({ reason }) => reason?.includes("slowed the queue down"))));
  assert.equal(
    jobs.reduce((sum, job) => sum + job.attempt, 0),
    requests,
  );
});

test("a queue whose requests fail slowly leaves the slots to a later one", async (t) => {
  const queues = [await enqueueMany(200, { payload: "sms" }), await enqueueMany(200)];
  let [failures, mails] = [0, 0];
  await listen(t, async (response, payload) => {
    await sleep(payload === "sms" ? 500 : 60);
    reply(payload === "sms" ? ++failures && 500 : ++mails && 204)(response);
  });
  work(t, [...queues, "--url", url, "--concurrency", "10"]);
  await until(() => mails >= 200 || failures > 50);
  assert.ok(mails >= 200, `${mails} mails were sent during ${failures} failures.`);
});

test("a queue keeps its priority after single errors, and regains it after many", async (t) => {
  const queues = [await enqueueMany(30, { maxAttempts: 1 }), await enqueueMany(1000, { payload: "bulk" })];
  const seen = [];
  await listen(t, async (response, payload) => {
    seen.push(payload);
    await sleep(60);
    reply([2, 5, 6, 10, 11, 12].includes(payload) ? 500 : 204)(response);
  });
  work(t, [...queues, "--url", url]);
  await until(() => seen.includes(29));
  assert.match(seen.join(" "), /^[\d ]+ 12( bulk){0,50} 13[\d ]+ 29/);
});
