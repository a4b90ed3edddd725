// Writes BullMQ jobs to $REDIS_URL. "some" writes jobs of each kind, "many N" writes N numbered jobs, and "work" runs a worker.
// "schedulers", "settings", "doomed" and "progress" write further cases of BullMQTests.
const { FlowProducer, Queue, Worker } = require("bullmq");

const [mode, count] = process.argv.slice(2);
const url = new URL(process.env.REDIS_URL);
const connection = { host: url.hostname, port: Number(url.port), db: Number(url.pathname.slice(1)) };

async function some() {
  const jobs = new Queue("bullmq", { connection });
  for (const name of ["first", "second", "third"]) await jobs.add(name, {});
  await jobs.add("later", {}, { delay: 3600000 });
  const broken = new Queue("bullmq-broken", { connection });
  await broken.add("again", {}, { attempts: 3, backoff: 3600000 });
  await broken.add("dead", {});
  const flows = new FlowProducer({ connection });
  await flows.add({ name: "parent", queueName: "bullmq", children: [{ name: "child", queueName: "bullmq" }] });
  await Promise.all([jobs, broken, flows].map((one) => one.close()));
}

async function many() {
  const jobs = new Queue("bullmq-many", { connection });
  for (let i = 0; i < Number(count); i++) await jobs.add("many", i);
  await jobs.close();
}

// Each scheduler's first run fails. One scheduler is then removed, and another has a limit, which cannot be imported.
async function schedulers() {
  const queue = new Queue("reports", { connection });
  const worker = new Worker(
    "reports",
    async () => {
      throw new Error("no such host");
    },
    { connection },
  );
  const yearly = { pattern: "0 5 1 1 *", tz: "Europe/Berlin", immediately: true };
  for (const [name, repeat] of [
    ["removed", yearly],
    ["kept", yearly],
    ["limited", { ...yearly, limit: 5 }],
  ]) {
    const failed = new Promise((resolve) => worker.once("failed", resolve));
    await queue.upsertJobScheduler(name, repeat, { name, data: { report: name } });
    await failed;
  }
  await worker.close();
  await queue.removeJobScheduler("removed");
  await queue.upsertJobScheduler("due", { every: 86400000 }, { name: "due" });
  await queue.close();
}

async function settings() {
  const queue = new Queue("paused", { connection, prefix: "{shop}" });
  const job = await queue.add("slow", {}, { attempts: 3, backoff: 21600000, removeOnComplete: 10 });
  await job.log("created");
  await queue.setGlobalConcurrency(3);
  await queue.setGlobalRateLimit(7, 60000);
  await queue.pause();
  await queue.close();
}

// The child's failure marks its parent as failed, but no worker moves the parent out of the waiting list.
async function doomed() {
  const flows = new FlowProducer({ connection });
  const child = { name: "child", queueName: "children", opts: { failParentOnFailure: true, removeOnFail: true } };
  await flows.add({ name: "parent", queueName: "parents", children: [child] });
  const queue = new Queue("children", { connection });
  await queue.add("healthy", {});
  const run = async (job) => {
    if (job.name === "child") throw new Error("no such host");
  };
  const worker = new Worker("children", run, { connection, metrics: { maxDataPoints: 10 } });
  await new Promise((resolve) => worker.once("completed", resolve));
  await worker.close();
  await queue.upsertJobScheduler("weekdays", { pattern: "0 9 */10 * 1-5", tz: "UTC" });
  await Promise.all([flows.close(), queue.close()]);
}

async function progress() {
  const queue = new Queue("progress", { connection });
  await (await queue.add("first", {})).updateProgress(0);
  await (await queue.add("resumed", {}, { jobId: "resumed" })).updateProgress({ cursor: 7 });
  await queue.close();
}

if (mode === "some") some();
else if (mode === "progress") progress();
else if (mode === "doomed") doomed();
else if (mode === "schedulers") schedulers();
else if (mode === "settings") settings();
else if (mode === "many") many();
else
  new Worker(
    "bullmq-broken",
    async () => {
      throw new Error("no such host");
    },
    { connection },
  );
