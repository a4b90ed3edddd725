// The program of the conformance suite for the TypeScript client. ../README.md describes its command line and its events.
import { execFileSync } from "node:child_process";
import { closeSync, existsSync, open, openSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { batchHandler, OutcomeUnknownError, PermanentError, RaftQueue, RequestError, RetryAfterError } from "raftqueue";
import { emit, programHandlers } from "./interpreter.mjs";

async function enqueue(client, { name, queue, payload, priority, uniqueKey, idempotencyKey, message }) {
  const unique = uniqueKey && { key: uniqueKey, onConflict: "reject" };
  try {
    const { id } = message
      ? { id: (await client.send(message.id ?? { queue, uniqueKey }, message.name, payload, message)).job }
      : await client.enqueue(queue, { type: "task", payload, priority, unique }, { idempotencyKey });
    emit("result", { name, outcome: "enqueued", id });
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    emit("result", { name, outcome: error instanceof OutcomeUnknownError ? "unknown" : "failed", code: error.code });
  }
}

async function produce(retryMs) {
  const client = new RaftQueue({ retryForMs: Number(retryMs) });
  for await (const line of createInterface({ input: process.stdin })) {
    for (const call of JSON.parse(line)) void enqueue(client, call);
  }
}

/** Occupies libuv's threads, which block while they open a FIFO that has no writer. Returns a function that frees them. */
function starve({ id, payload }) {
  const fifo = `${payload.gate}.fifo`;
  execFileSync("mkfifo", [fifo]);
  for (let i = 0; i < 100; i++) open(fifo, "r", (_, descriptor) => closeSync(descriptor));
  emit("starved", { id });
  return () => openSync(fifo, "w");
}

async function handle(handler, job) {
  const { id, fence, payload } = job;
  emit("started", { id, handler, fence, at: Date.now() });
  if (payload.progress) job.setProgress(payload.progress);
  if (payload.log) job.log(payload.log);
  for (let i = 0; i < (payload.steps ?? 0); i++) {
    await job.step(`step-${i}`, () => "x".repeat(payload.stepBytes));
    if (payload.stepSleepMs) await job.sleep(`sleep-${i}`, payload.stepSleepMs);
  }
  const cursor = payload.reaction === "advance" && job.cursor("before", 0);
  for (const [call, { message, timeoutMs }] of (payload.receives ?? []).entries()) {
    const received = await job.receive(`receive-${call}`, message, { timeoutMs });
    emit("received", { id, runs: job.runs, call, message: received && [received.index, received.payload] });
  }
  if (payload.reaction === "step") await job.step("reaction", () => {});
  if (payload.reaction === "failingStep" && !existsSync(payload.gate))
    await job.step("reaction", () => Promise.reject(new Error("failed on purpose")));
  if (payload.reaction === "sleep") await job.sleep("reaction", 0);
  if (cursor) await cursor.advance(1);
  let freeThreads;
  try {
    if (payload.sleepMs) await sleep(payload.sleepMs, undefined, { signal: job.signal });
    if (payload.starve) freeThreads = starve(job);
    while (payload.gate && !existsSync(payload.gate)) await sleep(50, undefined, { signal: job.signal });
  } catch (error) {
    emit("cancelled", { id });
    if (!payload.ignoreCancellation) throw error;
  } finally {
    freeThreads?.();
  }

  if (payload.finalProgress) job.setProgress(payload.finalProgress);
  for (const queue of payload.then ?? []) job.followUp(queue, { payload: { name: payload.name, fence } });
  if (payload.thenBytes) job.followUp(job.queue, { payload: "x".repeat(payload.thenBytes) });
  switch (payload.outcome) {
    case "throw":
    case "throwAll":
      throw new Error("failed on purpose");
    case "dead":
    case "deadAll":
      throw new PermanentError("failed on purpose");
    case "retry":
      throw new RetryAfterError("failed on purpose", payload.delayMs);
    case "snooze":
      return job.snooze({ delayMs: payload.delayMs });
    case "reschedule":
      return job.reschedule({ delayMs: payload.delayMs });
    case "none":
      return undefined;
    case "join":
      return job.dependencies.map(({ result }) => result?.length);
    default:
      return payload.resultBytes ? "x".repeat(payload.resultBytes) : { fence };
  }
}

async function handleBatch(type, jobs, ordered) {
  emit("batch", { ids: jobs.map(({ id }) => id) });
  const outcomes = [];
  for (const job of jobs) {
    try {
      outcomes.push(await handle(type, job));
    } catch (error) {
      if (["throwAll", "deadAll"].includes(job.payload.outcome)) throw error;
      outcomes.push(error);
      if (ordered) break;
    }
  }
  return outcomes;
}

/** A Standard Schema whose messages quote the value, as those of Valibot and ArkType do. */
function validateBooking(value) {
  const reject = (path, received) => ({ issues: [{ path, message: `Received ${received}` }] });
  if (Number.isNaN(Date.parse(`${value.day}T00:00Z`))) return reject(["day"], value.day);
  return value.payment.kind === "card" ? { value } : reject(["payment", "kind"], value.payment.kind);
}

async function work(queues, types, concurrency, leaseMs, graceMs, options = "{}") {
  const { maxPrefetch, pullAheadMs, batch } = JSON.parse(options);
  const handlerOf = (type) => {
    if (batch && ["task", "newer"].includes(type)) return batchHandler((jobs) => handleBatch(type, jobs, batch.ordered), batch);
    return programHandlers[type] ?? ((job) => handle(type, job));
  };
  // A schema adds middleware, which the other scenarios run without.
  const schemas = types === "typed" ? { typed: { "~standard": { validate: validateBooking } } } : undefined;
  try {
    await new RaftQueue({ schemas }).work({
      queues: queues.split(","),
      handlers: Object.fromEntries(types.split(",").map((type) => [type, handlerOf(type)])),
      concurrency: concurrency === "default" ? undefined : Number(concurrency),
      leaseMs: Number(leaseMs),
      gracePeriodMs: graceMs === "default" ? undefined : Number(graceMs),
      maxPrefetch,
      pullAheadMs,
    });
  } catch (error) {
    emit("error", { code: error.code });
    console.error(error);
    process.exitCode = 1;
  }
}

const [command, ...args] = process.argv.slice(2);
if (command === "produce") await produce(...args);
else if (command === "work") await work(...args);
else throw new Error("Usage: produce RETRY_MS | work QUEUES TYPES CONCURRENCY LEASE_MS GRACE_MS [OPTIONS]");
