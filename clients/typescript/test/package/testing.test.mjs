// Tests raftqueue/testing. The node-apps suite tests startNode, and the package with Jest and Vitest.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { batchHandler, PermanentError, RaftQueue } from "raftqueue";
import { runDueJobs, testJob } from "raftqueue/testing";
import { client, uniqueName } from "../support.mjs";

describe("a test job", () => {
  test("has the fields of a real job, unless they are given", async () => {
    const queue = uniqueName();
    let real;
    await client.enqueue(queue, {});
    await runDueJobs(client, { queues: [queue], handlers: { run: (job) => void (real = job) } });
    const missing = Object.keys(real).filter((field) => !(field in testJob()));
    assert.deepEqual(missing, ["attempts"]);
    assert.deepEqual([testJob().payload, testJob().attempt, testJob({ attempt: 3 }).attempt], [null, 1, 3]);
  });

  test("records copies of values as the cluster would store them", () => {
    const value = { at: new Date(0) };
    const stored = { at: "1970-01-01T00:00:00.000Z" };
    const job = testJob({ payload: value });
    job.followUp("a", { payload: value });
    job.followUp("b", { payload: Uint8Array.of(255) });
    job.reschedule({ delayMs: 5, payload: value });
    assert.throws(() => job.reschedule({ delayMs: 5, payload: null }), /cannot replace a payload/);
    job.setProgress(value);
    job.log("Late", "warning");
    value.at = null;
    assert.deepEqual([job.payload, job.progress, job.nextRun], [stored, stored, { delayMs: 5, payload: stored }]);
    assert.deepEqual(job.followUps, [
      { queue: "a", payload: stored },
      { queue: "b", payload: Uint8Array.of(255) },
    ]);
    assert.deepEqual(job.logs, [{ level: "warning", message: "Late" }]);
  });

  test("passes its steps and cursors on to the next attempt", async () => {
    const first = testJob();
    await first.step("a", () => 1);
    assert.deepEqual(first.savedState, { steps: { a: 1 } });
    await first.cursor("row", 0).advance(5);
    const second = testJob({ resumeState: first.savedState });
    assert.deepEqual([await second.step("a", assert.fail), second.cursor("row", 0).value], [1, 5]);
  });

  test("rejects what a worker rejects, and says that waits need a node", async () => {
    const job = testJob();
    const followUp = () => job.followUp("a", {});
    await assert.rejects(job.step("a", followUp), PermanentError);
    await assert.rejects(testJob({ signal: AbortSignal.abort(new Error("Stop")) }).step("a", assert.fail), /Stop/);
    for (const call of ["waitForJobs", "createExternal", "waitForEvent"]) {
      await assert.rejects(testJob()[call]("a", []), new RegExp(`${call} needs a real node`));
    }
  });
});

describe("runDueJobs", { concurrency: true }, () => {
  test("runs waits and follow-ups with both lists of middleware, and delayed jobs only on request", async () => {
    const [queue, seen] = [uniqueName(), []];
    const record = (name) => [{ handle: (job, _, next) => (seen.push(`${name} ${job.type}`), next()) }];
    const parent = async (job) => {
      await job.waitForJobs("children", [{ type: "child" }]);
      job.followUp(queue, { type: "last", delayMs: 600_000 });
    };
    const owner = new RaftQueue({ middleware: record("client"), requestTimeoutMs: 60_000 });
    const options = { queues: [queue], handlers: { parent, child() {}, last() {} }, middleware: record("worker") };
    await client.enqueue(queue, { type: "parent" });
    assert.equal(await runDueJobs(owner, options), 3);
    assert.equal(await runDueJobs(owner, { ...options, pullAheadMs: 600_000 }), 1);
    const expected = ["parent", "child", "parent", "last"].flatMap((type) => [`client ${type}`, `worker ${type}`]);
    assert.deepEqual(seen, expected);
  });

  test("applies the client's schemas", async () => {
    const [queue, payloads] = [uniqueName(), []];
    await client.enqueue(queue, { type: "run", payload: 2 });
    const schemas = { run: { "~standard": { validate: (value) => ({ value: value * 2 }) } } };
    const owner = new RaftQueue({ schemas, requestTimeoutMs: 60_000 });
    await runDueJobs(owner, { queues: [queue], handlers: { run: (job) => void payloads.push(job.payload) } });
    assert.deepEqual(payloads, [4]);
  });

  test("runs retries without a backoff, and does not wait for others", async () => {
    const [queue, errors] = [uniqueName(), []];
    const jobs = [0, 600_000].map((baseMs) => ({ maxAttempts: 3, retry: { baseMs } }));
    const ids = await client.enqueueMany(queue, jobs);
    const logger = { warn() {}, error: (message) => errors.push(message) };
    assert.equal(await runDueJobs(client, { queues: [queue], handlers: { run: () => assert.fail() }, logger }), 4);
    const states = await Promise.all(ids.map(async ({ id }) => (await client.getJob(id)).state));
    assert.deepEqual([states, errors.length], [["dead", "scheduled"], 1]);
  });

  test("does not wait for a batch to fill", async () => {
    const [queue, sizes] = [uniqueName(), []];
    await client.enqueueMany(queue, [{}, {}, {}]);
    const run = batchHandler((jobs) => void sizes.push(jobs.length), { maxSize: 2, maxWaitMs: Infinity });
    await runDueJobs(client, { queues: [queue], handlers: { run }, concurrency: 2 });
    assert.deepEqual(sizes, [2, 1]);
  });

  test("rejects and releases a job that has no handler or stays due", async () => {
    const queue = uniqueName();
    const { id } = await client.enqueue(queue, { type: "again" });
    await assert.rejects(runDueJobs(client, { queues: [queue], handlers: { other() {} } }), /no handler for its type, again/);
    const again = (job) => job.reschedule({ delayMs: 0 });
    await assert.rejects(runDueJobs(client, { queues: [queue], handlers: { again }, maxRuns: 2 }), /still due after 2 runs/);
    const { state, runs } = await client.getJob(id);
    assert.deepEqual([state, runs], ["ready", 2]);
  });
});
