// Runs the workloads of IDriver.cs with the TypeScript client. Usage: node driver.mjs URL PACKAGE-DIRECTORY
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const [url, directory] = process.argv.slice(2);
const { RaftQueue } = createRequire(import.meta.url)(directory);
const client = new RaftQueue({ servers: [url] });

async function work(queue, count, handle) {
  const stop = new AbortController();
  let handled = 0;
  async function sweep(job) {
    const items = await handle(job);
    handled += items;
    if (handled === count) stop.abort();
  }
  await client.work({ queues: [queue], concurrency: 10, handlers: { sweep }, signal: stop.signal, handleSignals: false });
  return handled;
}

const workloads = {
  work: (queue, count) => work(queue, count, () => 1),
  steps: (queue, count, payloads) =>
    work(queue, count, async (job) => {
      for (const [index, payload] of payloads.entries()) await job.step(`step-${index}`, () => payload);
      return payloads.length;
    }),
  async enqueue(queue, count, payloads) {
    for (let start = 0; start < count; start += 100)
      await Promise.all(payloads.slice(start, start + 100).map((payload) => client.enqueue(queue, { payload })));
    return count;
  },
  list: async (queue) => (await Array.fromAsync(client.listJobs({ queue }), (job) => job.id)).length,
};

for await (const line of createInterface({ input: process.stdin })) {
  const [workload, ...parameters] = JSON.parse(line);
  console.log(String(await workloads[workload](...parameters)));
}
