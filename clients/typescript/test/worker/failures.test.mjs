// Learning of final failures, and cleaning up after them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { PermanentError, RaftQueue } from "raftqueue";
import { testJob } from "raftqueue/testing";
import { api, client, jobsIn, jobWhere, startNode, startWorker, uniqueName, until } from "../support.mjs";

const finished = (id) => jobWhere(id, (job) => job.finishedAt);

test("a follow-up if dead is enqueued only by a death", async (t) => {
  const [queue, target] = [uniqueName(), uniqueName()];
  const handle = async ({ type, attempt, followUp, followUpIfDead, step }) => {
    followUp(target, { payload: `${type} succeeded` });
    followUpIfDead(type === "invalid" ? "not valid" : target, { payload: `${type} died in ${attempt}` });
    if (type === "progress" && attempt === 2) await step("a", () => 0);
    if (type === "good") return;
    if (type === "large") return "x".repeat(2_000_000);
    throw ["retry", "progress"].includes(type) ? new Error("Broken.") : new PermanentError("Broken.");
  };
  startWorker(t, { queues: [queue], handlers: { "*": handle } });
  const types = ["invalid", "good", "retry", "progress", "permanent", "large"];
  const jobs = await client.enqueueMany(
    queue,
    types.map((type) => ({ type, maxAttempts: 2, retry: { baseMs: 1 } })),
  );
  const [invalid] = await Promise.all(jobs.map(({ id }) => finished(id)));
  assert.match(invalid.error, /were rejected.*Broken/s);
  assert.equal(invalid.attempt, 1);
  const expected = ["good succeeded", "large died in 1", "permanent died in 1", "progress died in 3", "retry died in 2"];
  await until(async () => (await jobsIn(target)).length >= expected.length);
  assert.deepEqual((await jobsIn(target)).map((job) => job.payload).sort(), expected);
});

test("a follow-up if dead cannot be skipped by a later run", async () => {
  await assert.rejects(
    testJob().run((job) => job.step("a", () => job.followUpIfDead("q", {}))),
    /would lose it/,
  );
  const job = testJob();
  const cursor = job.cursor("a", 0);
  job.followUpIfDead("q", { payload: cursor.value });
  assert.deepEqual([job.followUps, job.followUpsIfDead], [[], [{ queue: "q", payload: 0 }]]);
  await assert.rejects(async () => cursor.advance(1), /would lose it/);
});

test("the handler for every type takes only the remaining jobs", async (t) => {
  const queue = uniqueName();
  startWorker(t, { queues: [queue], handlers: { a: () => "a", "*": () => "any" } });
  const jobs = await client.enqueueMany(queue, [{ type: "a" }, { type: "b" }, {}]);
  assert.deepEqual(await Promise.all(jobs.map(async ({ id }) => (await finished(id)).result)), ["a", "any", "any"]);
});

test("a job in its backoff is retried now", async (t) => {
  const queue = uniqueName();
  const changed = async (filter) => (await client.waitForOperation((await client.retryNow(queue, filter)).operation)).changed;
  let runs = 0;
  startWorker(t, { queues: [queue], handlers: { a: () => assert.ok(runs++ > 0) } });
  const { id } = await client.enqueue(queue, { type: "a", retry: { backoff: "fixed", baseMs: 3_600_000 } });
  await jobWhere(id, (job) => job.state === "scheduled");
  await assert.rejects(client.retryNow(queue, { type: undefined }), /must not be/);
  assert.deepEqual([await changed({ type: "b" }), await changed()], [0, 1]);
  assert.equal((await finished(id)).state, "succeeded");
});

test("jobs are deleted, redriven and purged", async () => {
  const queue = uniqueName();
  const changed = async (call) => (await client.waitForOperation((await call).operation)).changed;
  for (const type of "abb") await client.enqueue(queue, { type, state: "dead", error: "Broken." });
  for (const filter of [{ type: undefined }, { createdBefore: new Date(NaN) }, { state: "ready" }, 5, new Date(), []]) {
    await assert.rejects(client.deleteJobs(queue, filter), /must not be|Only finished|plain object/);
  }
  assert.equal(await changed(client.deleteJobs(queue, { state: "dead", type: "a" })), 1);
  assert.equal(await changed(client.redriveQueue(queue)), 2);
  assert.equal(await changed(client.purgeQueue(queue)), 2);
  assert.deepEqual(await jobsIn(queue), []);
});

test("a stream resumes on another node after its last complete message", async () => {
  const requests = [];
  const fetch = async (url, { headers }) => {
    requests.push([url, headers["Last-Event-ID"]]);
    const text = "id: 1\nevent: gap\ndata: {}\n\nid: 2\nevent: new\ndata: ?\n\n:\nid: 3\n\nid: 4\ndata: {";
    return new Response(text, { headers: { "Content-Type": "text/event-stream" } });
  };
  const events = new RaftQueue({ servers: "http://127.0.0.1:2,http://127.0.0.1:3", fetch }).watch("q", { after: "0" });
  for (let i = 0; i < 2; i++) assert.deepEqual((await events.next()).value, { id: "1", isGap: true });
  await events.return();
  assert.deepEqual([...new Map(requests).values()], ["0", "3"]);
  await assert.rejects(new RaftQueue({ token: "wrong" }).watch().next(), { code: "unauthorized" });
  await assert.rejects(client.watch(uniqueName(), { signal: AbortSignal.timeout(200) }).next(), { name: "TimeoutError" });
});

async function failInEveryWay(queue) {
  const enqueue = async (job) => (await client.enqueue(queue, { maxAttempts: 1, ...job })).id;
  const cancelled = await client.cancelJob(await enqueue());
  const [crashed, inFlow] = [await enqueue(), await enqueue()];
  const dependent = await enqueue({ dependsOn: [inFlow] });
  await api("POST", "leases", { queues: [queue], maxJobs: 2, leaseMs: 1_000 });
  const timedOut = await enqueue({ timeoutMs: 1_000 });
  await api("POST", "leases", { queues: [queue], leaseMs: 600_000 });
  const failed = [crashed, inFlow, dependent, timedOut, await enqueue({ expireAfterMs: 1_000 })];
  await jobWhere(crashed, (job) => job.movedTo);
  await jobWhere(inFlow, (job) => job.state === "dead");
  await Promise.all(failed.map(finished));
  return { failed, cancelled };
}

test("the listener of the guide reports failures from before and after its start", async (t) => {
  const queue = uniqueName();
  await client.putQueue(queue, { deadLetterQueue: uniqueName() });
  const before = await failInEveryWay(queue);
  const code = readFileSync("failures.js", "utf8").replaceAll("mail", queue);
  const listener = startNode(t, ["--input-type=module", "-e", code]);
  const isReported = (id) => listener.output.includes(`${id} failed`);
  await until(() => before.failed.every(isReported));
  // The listing is over, so a further report shows that the stream is open.
  const probes = [];
  await until(async () => {
    probes.push((await client.enqueue(queue, { expireAfterMs: 1_000 })).id);
    await finished(probes.at(-1));
    return probes.some(isReported);
  });
  const after = await failInEveryWay(queue);
  await until(() => after.failed.every(isReported));
  assert.ok(!isReported(before.cancelled.id) && !isReported(after.cancelled.id));
});
