// The workloads that RaftQueue's TypeScript client and BullMQ share. ../README.md describes the commands.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

export const payloadOf = (number) => ({ number, text: "x".repeat(100) });

async function drain(system, { queue, count, concurrency }) {
  await system.fill?.(queue, count);
  const seen = new Set();
  let startedAt, stop;
  await new Promise((resolve) => {
    stop = system.work(queue, concurrency, ({ number }) => {
      startedAt ??= performance.now();
      assert.ok(!seen.has(number), "A job ran twice.");
      if (seen.add(number).size === count) resolve();
    });
  });
  const confirmedAt = await stop(count);
  return { seconds: (confirmedAt - startedAt) / 1000 };
}

async function enqueue(system, { queue, count }) {
  const [startedAt, before] = [performance.now(), process.cpuUsage()];
  for (let number = 0; number < count; number++) await system.enqueue(queue, payloadOf(number));
  const { user, system: kernel } = process.cpuUsage(before);
  return { seconds: (performance.now() - startedAt) / 1000, cpuSeconds: (user + kernel) / 1e6 };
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

/**
 * `system.work` starts a worker, and returns a function that stops it and resolves to the time at which all outcomes were
 * confirmed. `fill` and `verify` are omitted if the driver does their work.
 */
export async function serve(system) {
  for await (const line of createInterface({ input: process.stdin })) {
    const command = JSON.parse(line);
    const result = await { drain, enqueue, latency }[command.workload](system, command);
    await system.verify?.(command);
    console.log(JSON.stringify(result));
  }
}
