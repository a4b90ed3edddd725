// Usage: node raftqueue.mjs URL
import { RaftQueue } from "raftqueue";
import { serve } from "./workloads.mjs";

const client = new RaftQueue({ servers: [process.argv[2]] });

await serve({
  enqueue: (queue, payload) => client.enqueue(queue, { type: "bench", payload }),
  work(queue, concurrency, handle) {
    const stop = new AbortController();
    const handlers = { bench: async (job) => handle(job.payload) };
    const working = client.work({ queues: [queue], concurrency, handlers, signal: stop.signal, handleSignals: false });
    return async () => {
      stop.abort();
      await working;
      return performance.now();
    };
  },
});
