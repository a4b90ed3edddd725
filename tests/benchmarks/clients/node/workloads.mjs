// The workloads that RaftQueue's TypeScript client and BullMQ share. ../README.md describes the commands.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const documents = new Map();

/** Returns the lines of an order, which take about this many bytes as JSON. */
function documentOf(bytes) {
  if (!documents.has(bytes)) {
    const lineOf = (index) => ({
      sku: `SKU-${100_000 + index * 37}`,
      description: `Article ${index}: an adjustable desk lamp of brushed steel, with a textile cable and a dimmer`,
      quantity: 1 + (index % 9),
      price: 10.25 + (index % 80),
      isGift: index % 3 === 0,
      tags: ["home", "lighting"],
    });
    const length = Math.round(bytes / JSON.stringify(lineOf(100)).length);
    documents.set(
      bytes,
      Array.from({ length }, (_, index) => lineOf(index)),
    );
  }
  return documents.get(bytes);
}

export const payloadOf = (number, bytes) => (bytes ? { number, lines: documentOf(bytes) } : { number, text: "x".repeat(100) });

/** Returns the user and system time of the processes and of their finished children, which Linux reports in hundredths. */
const cpuSecondsOf = (pids) =>
  pids
    .flatMap((pid) => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ").slice(11, 15))
    .reduce((sum, ticks) => sum + ticks / 100, 0);

function ownCpuSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

async function drain(system, { queue, count, concurrency, batch, connections, limit, workers = 1, handler_ms: handlerMs }) {
  await system.fill?.(queue, count, limit);
  const [seen, cpuBefore] = [new Set(), ownCpuSeconds()];
  let startedAt, stops;
  await new Promise((resolve) => {
    const end = (number) => {
      assert.ok(!seen.has(number), "A job ran twice.");
      if (seen.add(number).size === count) resolve();
    };
    const handle = ({ number }) => {
      startedAt ??= performance.now();
      return handlerMs ? sleep(handlerMs, number).then(end) : end(number);
    };
    const pool = Array.from({ length: connections ?? 0 }, () => Promise.resolve());
    const handleBatch = async (payloads) => {
      if (!connections) return payloads.forEach(handle);
      startedAt ??= performance.now();
      pool.push(pool.shift().then(() => sleep(handlerMs)));
      await pool.at(-1);
      for (const { number } of payloads) end(number);
    };
    stops = Array.from({ length: workers }, (_, index) =>
      system.work(queue, concurrency, batch ? handleBatch : handle, index, batch),
    );
  });
  const confirmedAt = Math.max(...(await Promise.all(stops.map((stop) => stop(count)))));
  return { seconds: (confirmedAt - startedAt) / 1000, cpuSeconds: ownCpuSeconds() - cpuBefore };
}

async function enqueue(system, { queue, count, concurrency = 1, payload_bytes: payloadBytes }) {
  const [startedAt, cpuBefore] = [performance.now(), ownCpuSeconds()];
  let number = 0;
  const call = async () => {
    while (number < count) await system.enqueue(queue, payloadOf(number++, payloadBytes));
  };
  await Promise.all(Array.from({ length: concurrency }, call));
  return { seconds: (performance.now() - startedAt) / 1000, cpuSeconds: ownCpuSeconds() - cpuBefore };
}

async function latency(system, { queue, count, concurrency }) {
  const latencies = [];
  let onStart;
  const stop = system.work(queue, concurrency, () => onStart(performance.now()));
  for (let number = 0; number < count; number++) {
    const started = new Promise((resolve) => (onStart = resolve));
    const sentAt = performance.now();
    await system.enqueue(queue, payloadOf(number));
    latencies.push(((await started) - sentAt) / 1000);
    await sleep(10);
  }
  await stop(count);
  return { latencies };
}

/** Enqueues on schedule without waiting for responses, so that a stall counts for every job that it delays. */
async function paced(system, { queue, count, concurrency, payload_bytes: payloadBytes, jobs_per_second: jobsPerSecond }) {
  const [sentAt, enqueues, latencies] = [[], [], new Map()];
  let stop;
  const allStarted = new Promise((resolve) => {
    stop = system.work(queue, concurrency, ({ number }) => {
      assert.ok(!latencies.has(number), "A job ran twice.");
      if (latencies.set(number, (performance.now() - sentAt[number]) / 1000).size === count) resolve();
    });
  });
  const firstAt = performance.now() + 100; // The worker connects first.
  for (let number = 0; number < count; number++) {
    const waitMs = firstAt + (1000 * number) / jobsPerSecond - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    sentAt.push(performance.now());
    enqueues.push(system.enqueue(queue, payloadOf(number, payloadBytes)));
  }
  await Promise.all([allStarted, ...enqueues]);
  await stop(count);
  return { latencies: [...latencies.values()] };
}

/**
 * `system.work` starts a worker, and returns a function that stops it and resolves to the time at which all outcomes were
 * confirmed. `prepare`, `fill` and `verify` are omitted if the driver does their work.
 */
export async function serve(system) {
  for await (const line of createInterface({ input: process.stdin })) {
    const command = JSON.parse(line);
    await system.prepare?.(command);
    const before = command.server_pids && cpuSecondsOf(command.server_pids);
    const result = await { drain, enqueue, latency, paced }[command.workload](system, command);
    if (command.server_pids) result.serverCpuSeconds = cpuSecondsOf(command.server_pids) - before;
    await system.verify?.(command);
    console.log(JSON.stringify(result));
  }
}
