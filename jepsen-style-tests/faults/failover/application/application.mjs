// The application of the failover suite on the TypeScript client. README.md describes its command line, calls and events.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { batchHandler, PermanentError, RaftQueue, RequestError } from "raftqueue";

const write = (fields) => console.log(JSON.stringify(fields));

async function execute(client, { enqueue, send, get }) {
  if (enqueue) {
    const { queue, payloads, replaces, ...options } = enqueue;
    if (replaces) options.unique = { key: replaces, onConflict: "replace" };
    const jobs = payloads.map((payload) => ({ ...options, payload }));
    const enqueued = jobs.length === 1 ? [await client.enqueue(queue, jobs[0])] : await client.enqueueMany(queue, jobs);
    return enqueued.map(({ id }) => id);
  }
  if (send) return (await client.send(send.id, "paid", send.payload, { key: send.key })).job;
  const job = await client.getJob(get);
  return job ? { state: job.state, progress: job.progress } : null;
}

async function respond(client, call) {
  try {
    write({ number: call.number, result: await execute(client, call) });
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    write({ number: call.number, error: error.message });
  }
}

async function produce(retryForMs) {
  const client = new RaftQueue({ retryForMs });
  console.log("ready");
  for await (const line of createInterface({ input: process.stdin })) void respond(client, JSON.parse(line));
}

function emitterOf({ id, fence, payload }) {
  return (event, value) => write({ event, id, name: payload.name, fence, atMs: Date.now(), value });
}

async function task(job) {
  const { fence, payload: script } = job;
  const emit = emitterOf(job);
  emit("started");
  if (script.isInvalid) throw new PermanentError("The payload is invalid on purpose.");
  if (job.attempt <= script.failures) throw new Error("The attempt fails on purpose.");
  for (let step = 0; step < script.steps; step++) {
    if (step > 0) emit("received", (await job.receive(`receive-${step}`, "paid", { timeoutMs: 3_600_000 })).payload);
    const result = await job.step(`step-${step}`, () => {
      emit("executed", step);
      return fence;
    });
    emit("stepped", result);
  }
  for (let done = 0; done < script.reports; done++) {
    emit("reported", done);
    job.setProgress({ fence, done });
    await sleep(script.workMs, undefined, { signal: job.signal });
  }
  let sent = 0;
  for (; sent < script.mails && !job.signal.aborted; sent++) await sleep(script.workMs);
  if (script.mails > 0) emit("sent", sent);
  if (script.then) {
    const { queue, group, payload } = script.then;
    job.followUp(queue, { type: "task", group, payload: { ...payload, parentFence: fence } });
  }
  emit("ended");
  return { fence, revision: script.revision, parentFence: script.parentFence };
}

async function purchase(job) {
  const emit = emitterOf(job);
  emit("started");
  const { workMs } = job.payload;
  const offers = [workMs, workMs / 5].map((delayMs, supplier) => job.step(`ask-${supplier}`, () => sleep(delayMs, supplier)));
  await sleep(50);
  emit("racing");
  const winner = await Promise.race(offers);
  emit("chose", winner);
  await job.step(`order-${winner}`, () => {});
  emit("ordered", winner);
  await job.sleep("delivery", 2 * workMs);
  emit("ended");
  return { fence: job.fence };
}

async function applyChanges(jobs) {
  const results = [];
  for (const job of jobs) {
    try {
      results.push(await task(job));
    } catch (error) {
      return [...results, error];
    }
  }
  return results;
}

function work(queues, leaseMs) {
  const handlers = { task, purchase, change: batchHandler(applyChanges, { ordered: true }) };
  return new RaftQueue().work({ queues, handlers, leaseMs, gracePeriodMs: 1_000 });
}

const [command, ...args] = process.argv.slice(2);
if (command === "produce") await produce(Number(args[0]));
else if (command === "work") await work(args[0].split(","), Number(args[1]));
else throw new Error("Usage: produce RETRY_MS | work QUEUES LEASE_MS");
