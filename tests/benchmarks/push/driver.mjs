// The endpoint and the clock of compare.sh. The first third of each run warms the worker up.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { Queue } from "bullmq";

const JOBS = 15_000;
const port = Number(process.argv[2]);
const [node, redisPort, url] = [`http://127.0.0.1:${port}`, port + 10, `http://127.0.0.1:${port + 11}/`];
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

async function post(path, body) {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(`${node}/v1/${path}`, { method: "POST", headers, body: JSON.stringify(body) });
  assert.ok(response.ok, await response.text());
}

async function raftqueue(name) {
  await post("cluster/leader", { to: 2 }); // The worker uses a follower, as in the other benchmarks.
  for (let n = 0; n < JOBS; n += 1000) await post(`queues/${name}/jobs`, { jobs: Array(1000).fill({ type: "bench", payload }) });
  const rate = await measure("bin/raftqueue", ["work", name, "--url", url, "--concurrency", 10, "--server", node]);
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

const ratios = [];
for (const round of [1, 2, 3]) {
  const [ours, theirs] = [await raftqueue(`round${round}`), await bullmq(`round${round}`)];
  console.log(`round ${round}: RaftQueue ${ours} jobs/s, BullMQ ${theirs} jobs/s`);
  ratios.push(ours / theirs);
}
process.exitCode = ratios.sort((a, b) => a - b)[1] >= 1 ? 0 : 1;
