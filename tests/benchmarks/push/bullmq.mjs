// Usage: node bullmq.mjs QUEUE URL REDIS_PORT. It uses node:http, which is much faster than fetch.
import { createHmac } from "node:crypto";
import { request } from "node:http";
import { Worker } from "bullmq";

const [queue, url, port] = process.argv.slice(2);
const key = Buffer.from(process.env.RAFTQUEUE_WEBHOOK_SECRET, "base64");

function post({ id, name, data, attemptsStarted }) {
  const [body, timestamp] = [JSON.stringify(data), Math.floor(Date.now() / 1000)];
  const headers = {
    "Content-Type": "application/json",
    "RaftQueue-Job-Id": id,
    "RaftQueue-Queue": queue,
    "RaftQueue-Type": name,
    "RaftQueue-Attempt": attemptsStarted,
    "RaftQueue-Fence": id,
    "webhook-id": id,
    "webhook-timestamp": timestamp,
    "webhook-signature": `v1,${createHmac("sha256", key).update(`${id}.${timestamp}.${body}`).digest("base64")}`,
  };
  return new Promise((resolve, reject) => {
    request(url, { method: "POST", headers }, (response) => response.resume().on("end", resolve))
      .on("error", reject)
      .end(body);
  });
}

const worker = new Worker(queue, post, { connection: { host: "127.0.0.1", port: Number(port) }, concurrency: 10 });
process.on("SIGTERM", () => worker.close());
