import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { api, listen, until, url, work } from "./support.mjs";

const [JOBS, GROUPS] = [5000, 50];

async function allJobs(cursor = "") {
  const { jobs, next } = await api(`jobs?queue=ordered&limit=1000&fields=attempt,version${cursor}`);
  return next ? [...jobs, ...(await allJobs(`&cursor=${encodeURIComponent(next)}`))] : jobs;
}

const sum = async (field) => (await allJobs()).reduce((total, job) => total + Number(job[field]), 0);
const counts = async () => (await api("queues/ordered")).counts;

test("every job succeeds in the order of its group", async (t) => {
  await api("cluster/leader", { to: 2 });
  const jobs = Array.from({ length: JOBS }, (_, n) => ({
    group: `g${n % GROUPS}`,
    payload: [n % GROUPS, Math.floor(n / GROUPS)],
  }));
  while (jobs.length > 0) await api("queues/ordered/jobs", { jobs: jobs.splice(0, 1000) });
  const startPusher = () => work(t, ["ordered", "--url", url, "--concurrency", "10", "--timeout", "3s", "--lease-ms", "5000"]);
  let pusher = startPusher();

  await until(() => pusher.output.includes("paused"));
  await sleep(30_000);
  const versions = await sum("version");
  await sleep(30_000);
  assert.equal(await sum("version"), versions, "Leasing is paused.");
  assert.equal(await sum("attempt"), 0, "Refused connections use no attempt.");

  const groups = Array.from({ length: GROUPS }, () => ({ done: -1, fence: 0n }));
  let requests = 0;
  const server = await listen(t, (response, [number, position], headers) => {
    const [group, fence] = [groups[number], BigInt(headers["raftqueue-fence"])];
    assert.ok([0, 1].includes(position - group.done) && fence > group.fence, `Job ${position} follows job ${group.done}.`);
    group.fence = fence;
    requests++;
    if (requests > 500 && requests <= 512) return response.writeHead(429, { "Retry-After": 1 }).end();
    if (requests > 1200 && requests <= 1220) return;
    if (requests === 2000 || requests === 4000) {
      pusher.kill("SIGKILL");
      pusher = startPusher();
    }
    if (requests === 3000) killLeader();
    if (requests === 4500) restartEndpoint();
    group.done = position;
    response.end();
  });

  async function killLeader() {
    const { leader } = (await api("cluster")).shards[0];
    const starts = [...readFileSync("dev.log", "utf8").matchAll(new RegExp(`^node ${leader}  process (\\d+)$`, "gm"))];
    process.kill(Number(starts.at(-1)[1]), "SIGKILL");
  }

  async function restartEndpoint() {
    server.close().closeAllConnections();
    await sleep(5000);
    server.listen(process.env.PORT, "127.0.0.1");
  }

  await until(() => groups.every(({ done }) => done === JOBS / GROUPS - 1));
  await until(async () => (await counts()).succeeded === JOBS);
  t.diagnostic(`${requests} requests and ${await sum("attempt")} attempts`);
});
