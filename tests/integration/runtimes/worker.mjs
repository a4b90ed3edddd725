// A worker for any runtime. Its arguments are the queue, and the type of a job that it enqueues first.
import { setTimeout as sleep } from "node:timers/promises";
import { RaftQueue } from "raftqueue";

const handlers = {
  async awaitsLate(job) {
    const helper = async () => await job.step("flaky", () => (job.attempt === 1 ? Promise.reject(new Error("Once")) : 7));
    const result = helper();
    await sleep(1_000);
    return await result;
  },
  leaksRejection: () => void Promise.reject(new Error("A bug of the application")),
};

const [queue, type] = process.argv.slice(2);
const client = new RaftQueue();
await client.enqueue(queue, { type, retry: { baseMs: 1 } });
await client.work({ queues: [queue], handlers });
