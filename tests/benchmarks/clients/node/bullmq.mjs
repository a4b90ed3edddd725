// Usage: node bullmq.mjs REDIS_PORT
import assert from "node:assert/strict";
import { once } from "node:events";
import { Queue, Worker } from "bullmq";
import { payloadOf, serve } from "./workloads.mjs";

const connection = { host: "127.0.0.1", port: Number(process.argv[2]) };
let opened;
const open = (name) => (opened ??= new Queue(name, { connection }));

await serve({
  enqueue: (queue, payload) => open(queue).add("bench", payload),
  async fill(queue, count, limit) {
    if (limit) await open(queue).setGlobalConcurrency(limit);
    const jobs = Array.from({ length: count }, (_, number) => ({ name: "bench", data: payloadOf(number) }));
    while (jobs.length > 0) await open(queue).addBulk(jobs.splice(0, 1000));
  },
  work(queue, concurrency, handle) {
    const worker = new Worker(queue, async (job) => handle(job.data), { connection, concurrency });
    let completed = 0;
    worker.on("completed", () => completed++);
    return async (count) => {
      while (completed < count) await once(worker, "completed");
      const confirmedAt = performance.now();
      await worker.close();
      return confirmedAt;
    };
  },
  async verify({ workload, count }) {
    const state = workload === "enqueue" ? "waiting" : "completed";
    assert.equal(await opened.getJobCountByTypes(state), count);
    await opened.close();
    opened = undefined;
  },
});
