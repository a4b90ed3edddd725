// The endpoint and the clock of compare.sh. The first third of each run warms the worker up.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { Queue } from "bullmq";

const JOBS = 15_000;
const port = Number(process.argv[2]);
const [redisPort, url] = [port + 10, `http://127.0.0.1:${port + 11}/`];
const payload = { text: "x".repeat(100) };
process.env.RAFTQUEUE_WEBHOOK_SECRET = randomBytes(32).toString("base64");

async function measure(program, args) {
  const times = [];
  const endpoint = createServer((request, response) => {
    response.writeHead(204).end();
    if (times.push(performance.now()) === JOBS) worker.kill();
  }).listen(port + 11, "127.0.0.1");
  const worker = spawn(program, args, { stdio: "ignore" });
  await once(worker, "exit");
  endpoint.close();
  return Math.round((((2 * JOBS) / 3) * 1000) / (times[JOBS - 1] - times[JOBS / 3 - 1]));
}

async function post(node, path, body) {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`${node}/v1/${path}`, { method: "POST", headers, body: JSON.stringify(body) });
  assert.ok(response.ok, await response.text());
}

async function raftqueue(name, directory, nodePort) {
  const node = `http://127.0.0.1:${nodePort}`;
  await post(node, "cluster/leader", { to: 2 }); // The worker uses a follower, as in the other benchmarks.
  for (let n = 0; n < JOBS; n += 1000)
    await post(node, `queues/${name}/jobs`, { jobs: Array(1000).fill({ type: "bench", payload }) });
  const rate = await measure(`${directory}/raftqueue`, ["work", name, "--url", url, "--concurrency", 10, "--server", node]);
  assert.equal((await (await fetch(`${node}/v1/queues/${name}`)).json()).succeededTotal, JOBS);
  return rate;
}

async function bullmq(name) {
  const queue = new Queue(name, { connection: { host: "127.0.0.1", port: redisPort } });
  for (let n = 0; n < JOBS; n += 1000) await queue.addBulk(Array(1000).fill({ name: "bench", data: payload }));
  const rate = await measure("node", ["bullmq.mjs", name, url, redisPort]);
  assert.equal(await queue.getCompletedCount(), JOBS);
  await queue.close();
  return rate;
}

const contenders = { RaftQueue: (name) => raftqueue(name, "bin", port), BullMQ: bullmq };
if (process.env.RAFTQUEUE_EARLIER_PUBLISHED) contenders.earlier = (name) => raftqueue(name, "earlier", port + 5);
const rates = {};
for (const round of [1, 2, 3, 4, 5])
  for (const [name, run] of Object.entries(contenders)) (rates[name] ??= []).push(await run(`round${round}`));
const medianOf = (name) => rates[name].toSorted((a, b) => a - b)[2];
for (const name of Object.keys(rates)) console.log(`${name}: ${medianOf(name)} jobs/s (${rates[name].join(", ")})`);
process.exitCode = medianOf("RaftQueue") >= medianOf("BullMQ") ? 0 : 1;
