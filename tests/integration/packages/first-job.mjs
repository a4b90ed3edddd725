// Enqueues and handles one job with the installed npm package.
import { RaftQueue } from "raftqueue";

const client = new RaftQueue();
const stop = new AbortController();
const worker = client.work({ queues: ["mail"], handlers: { mail: (job) => job.payload }, signal: stop.signal });
const { id } = await client.enqueue("mail", { type: "mail", payload: { to: "ada@example.org" } });
console.log(await client.waitForResult(id));
stop.abort();
await worker;
