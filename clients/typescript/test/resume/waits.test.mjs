// Fan-out, external jobs, and handlers that wait for them.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { batchHandler, PermanentError } from "raftqueue";
import {
  api,
  client,
  jobsIn,
  jobWhere,
  runJob,
  startProxy,
  startWorker,
  uniqueName,
  uniqueNameInShardOf,
  until,
} from "../support.mjs";

const child = (payload) => ({ type: "child", payload });
const handlers = { child: ({ payload }) => (payload === "bad" ? Promise.reject(new PermanentError("bad")) : payload) };
const resultsOf = (outcomes) => outcomes.map(({ state, result }) => result ?? state);

describe("waitForJobs", { concurrency: true }, () => {
  test("returns each wait's own outcomes, and uses neither a slot nor an attempt", async (t) => {
    const earlier = await client.enqueue(uniqueName(), { external: true });
    await client.completeJob(earlier.id, { result: "earlier" });
    const run = async ({ queue, attempt, dependencies, waitForJobs, followUp }) => {
      followUp(queue, child("follow-up"));
      dependencies.reverse();
      const none = await waitForJobs("none", []);
      const both = [
        await waitForJobs("__proto__", [
          { ...child(1), ref: "first" },
          { ...child(2), dependsOn: ["#first"] },
        ]),
        await waitForJobs("second", [child("bad"), child(4)], { onFailure: "run" }),
      ];
      return [attempt, none, ...both.map(resultsOf)];
    };
    const options = { job: { dependsOn: [earlier.id], maxAttempts: 1 }, handlers, worker: { concurrency: 1 } };
    const { queue, result } = await runJob(t, run, options);
    assert.deepEqual(await result(), [1, [], [1, 2], ["dead", 4]]);
    assert.deepEqual(
      (await jobsIn(queue)).map(({ payload }) => payload),
      [null, 1, 2, "bad", 4, "follow-up"],
    );
  });

  test("sends the wait only with its release, even if the handler catches the error", async (t) => {
    const proxy = await startProxy(t);
    const run = async ({ step, cursor, waitForJobs }) => {
      await cursor("row", 0).advance(1);
      await step("a", () => 1);
      await Promise.allSettled([waitForJobs("parts", () => [{ delayMs: 1e9 }])]);
    };
    const { id, worker } = await runJob(t, run, { proxy });
    const job = await jobWhere(id, ({ state }) => state === "blocked");
    assert.deepEqual(job.resumeState, { steps: { a: 1 }, cursors: { row: 1 }, waits: { parts: { first: 0, count: 1 } } });
    const paths = proxy.requests.filter(({ body }) => body.includes('"waits"')).map(({ path }) => path);
    assert.deepEqual([paths, worker.messages], [["/v1/leases/release"], []]);
  });

  test("lets the job die with a child by default", async (t) => {
    const { result } = await runJob(t, ({ waitForJobs }) => waitForJobs("parts", [child("bad")]), { handlers });
    await assert.rejects(result(), ({ job }) => job.reason === "dependency");
  });

  test("fetches the results that did not fit into the lease", async (t) => {
    const run = async ({ dependencies, waitForJobs }) => {
      await waitForJobs("first", [child("a")]);
      const parts = await waitForJobs("parts", [..."bcdefghij"].map(child));
      return [dependencies.some(({ resultOmitted }) => resultOmitted), parts.map(({ result }) => result[0]).join("")];
    };
    const { result } = await runJob(t, run, { handlers: { child: ({ payload }) => payload.repeat(payload === "a" ? 1 : 1e6) } });
    assert.deepEqual(await result(), [false, "bcdefghij"]);
  });

  test("fails the job, and stores no wait, if the cluster rejects it", async (t) => {
    const run = ({ cursor, waitForJobs }) =>
      cursor("row", 0)
        .advance(1)
        .then(() => waitForJobs("parts", [{ group: "g" }]));
    const { id, result } = await runJob(t, run, { job: { group: "g", maxAttempts: 1 } });
    await assert.rejects(result(), /rejected the job's wait: .*group/);
    assert.deepEqual((await client.getJob(id)).resumeState, { cursors: { row: 1 } });
  });

  test("keeps the lease until a quota has room", async (t) => {
    let full;
    const run = async ({ queue, dependencies, waitForJobs }) => {
      full ??= await uniqueNameInShardOf(queue);
      if (!dependencies) await api("PUT", `quotas/${full}`, { maxQueues: 0 });
      return resultsOf(await waitForJobs("parts", [{ ...child(1), queue: full }]));
    };
    const { id, worker, result } = await runJob(t, run, { handlers });
    await until(() => worker.messages.length > 0);
    const job = await client.getJob(id);
    assert.deepEqual([job.state, job.resumeState], ["leased", undefined]);
    await api("DELETE", `quotas/${full}`);
    startWorker(t, { queues: [full], handlers });
    assert.deepEqual(await result(), [1]);
  });

  test("fails the job permanently if it no longer has the dependencies of a stored wait", async (t) => {
    const resumeState = { waits: { parts: { first: 0, count: 1 } } };
    const { result } = await runJob(t, ({ waitForJobs }) => waitForJobs("parts", [child(1)]), { resumeState });
    await assert.rejects(result(), /no longer has the dependencies of wait "parts"/);
  });

  test("does not fail the other jobs of a batch", async (t) => {
    const queue = uniqueName();
    const jobs = await client.enqueueMany(
      queue,
      [1, 2].map((payload) => ({ type: "run", payload, maxAttempts: 1 })),
    );
    const run = async (batch) => {
      const results = [];
      for (const job of batch) results.push(resultsOf(await job.waitForJobs("parts", [child(job.payload)])));
      return results;
    };
    startWorker(t, { queues: [queue], handlers: { ...handlers, run: batchHandler(run, { maxSize: 2, maxWaitMs: 50 }) } });
    assert.deepEqual(await Promise.all(jobs.map(({ id }) => client.waitForResult(id))), [[1], [2]]);
  });
});

describe("waitForEvent", { concurrency: true }, () => {
  /** Runs a job that creates an external job, passes its id to `trigger` in a step, and returns the outcome of the wait. */
  const runApproval = (t, options, trigger = () => {}) =>
    runJob(t, async ({ createExternal, step, waitForEvent }) => {
      const id = await createExternal("approval", options);
      await step("notify", async () => void (await trigger(id)));
      return resultsOf([await waitForEvent("approval", id)])[0];
    });

  test("continues when the sender completes the job that it finds by its key", async (t) => {
    const options = { queue: uniqueName(), uniqueKey: "a&b c", timeoutMs: 1e9, type: "approval", payload: [1] };
    const { id, result } = await runApproval(t, options);
    await jobWhere(id, ({ state }) => state === "blocked");
    const event = await client.findJob(options.queue, options.uniqueKey);
    assert.deepEqual([event.external, event.reason, event.type, event.payload], [true, "external", "approval", [1]]);
    assert.equal(Date.parse(event.expiresAt) - Date.parse(event.runAt), 1e9);
    await client.completeJob(event.id, { result: "yes" });
    assert.equal(await result(), "yes");
    assert.equal((await jobsIn(options.queue)).length, 1);
  });

  test("gets an event that came first, even if the queue keeps no finished jobs", async (t) => {
    const queue = uniqueName();
    await api("PUT", `queues/${queue}`, { defaults: { keepMs: 0 } });
    const { result } = await runApproval(t, { queue }, (id) => client.completeJob(id, { result: "early" }));
    assert.equal(await result(), "early");
  });

  test("gives each external job its own key by default", async (t) => {
    const queue = uniqueName();
    await api("PUT", `queues/${queue}`, { uniqueBy: ["/order"] });
    const run = (job) =>
      Promise.all(["event", "é".repeat(200), "é".repeat(201)].map((name) => job.createExternal(name, { queue })));
    const [first, second] = [await runJob(t, run), await runJob(t, run)];
    const ids = [...(await first.result()), ...(await second.result())];
    assert.deepEqual([new Set(ids).size, (await client.getJob(ids[0])).uniqueKey], [6, `${first.id}:0:event`]);
  });

  test("creates a new event for a new payload", async (t) => {
    const { id } = await runApproval(t, { queue: uniqueName() });
    const before = await jobWhere(id, ({ state }) => state === "blocked");
    await api("PATCH", `jobs/${id}`, { payload: 9999, resumeState: null });
    const after = await jobWhere(id, ({ state }) => state === "blocked");
    assert.notEqual(after.dependencies[0].id, before.dependencies[0].id);
    const states = [];
    for await (const event of client.listJobs({ parent: id })) states.push(event.state);
    assert.deepEqual(states, ["cancelled", "blocked"]);
  });

  test("lets only an external job already hold the key", async (t) => {
    const run = (job) => job.createExternal("event", { uniqueKey: "key" }).catch(() => "caught");
    const { result } = await runJob(t, run, { job: { unique: { key: "key" } } });
    await assert.rejects(result(), ({ job }) => /is not external/.test(job.error) && job.attempt === 1 && !job.resumeState);
  });

  test("still reports a failure after the event is retried", async (t) => {
    const event = await client.enqueue(uniqueName(), { external: true });
    await client.completeJob(event.id, { error: "no" });
    const { id, result } = await runJob(t, async ({ step, waitForEvent }) => {
      const { state, result, reason, error } = await waitForEvent("event", event.id);
      await step(state === "succeeded" ? "pay" : "cancel", () => {});
      throw new PermanentError(`${state} ${result} ${reason} ${error}`);
    });
    await assert.rejects(result(), /dead undefined external no/);
    await api("POST", `jobs/${event.id}/retry`, {});
    await client.completeJob(event.id, { result: "yes" });
    await api("POST", `jobs/${id}/retry`, {});
    await assert.rejects(result(), /dead undefined external no/);
    const waits = { event: { first: 0, count: 1, failed: { 0: "dead" }, reason: "external", logged: true, error: "no" } };
    assert.deepEqual((await client.getJob(id)).resumeState, { steps: { cancel: null }, waits });
  });

  for (const [what, options, trigger, state] of [
    ["fails", {}, (id) => client.completeJob(id, { error: "no" }), "dead"],
    ["times out", { timeoutMs: 1 }, undefined, "dead"],
    ["is cancelled", {}, (id) => client.cancelJob(id), "cancelled"],
  ]) {
    test(`continues if the event ${what}`, async (t) => {
      assert.equal(await (await runApproval(t, options, trigger)).result(), state);
    });
  }
});

test("findJob returns the newest job with a key, and completeJob accepts only the same call again", async () => {
  const queue = uniqueName();
  const enqueue = (key) => client.enqueue(queue, { external: true, unique: { key } });
  await client.completeJob((await enqueue("key")).id);
  const { id } = await enqueue("key");
  await enqueue("other");
  for (let i = 0; i < 2; i++) assert.equal((await client.completeJob(id, { error: "no" })).error, "no");
  await assert.rejects(client.completeJob(id), { code: "wrong_state" });
  assert.deepEqual([(await client.findJob(queue, "key")).id, await client.findJob(queue, "none")], [id, undefined]);
  await assert.rejects(client.findJob(queue, ""), TypeError);
});

test("a follow-up joins earlier follow-ups by their refs", async (t) => {
  const run = ({ queue, followUp }) => {
    for (const ref of ["a", "b"]) followUp(queue, { ...child(ref), ref });
    followUp(queue, { type: "join", dependsOn: ["#a", "#b"] });
  };
  const { queue, result } = await runJob(t, run, { handlers: { ...handlers, join: (job) => resultsOf(job.dependencies) } });
  await result();
  assert.deepEqual(await client.waitForResult((await jobsIn(queue)).at(-1).id), ["a", "b"]);
});
