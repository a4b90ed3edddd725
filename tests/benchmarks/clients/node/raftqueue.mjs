// Usage: node raftqueue.mjs URL
import { batchHandler, RaftQueue } from "raftqueue";
import { serve } from "./workloads.mjs";

// Each worker has its own client, so that workers share no requests.
const clients = [];
const clientOf = (index) => (clients[index] ??= new RaftQueue({ servers: [process.argv[2]] }));

await serve({
  enqueue: (queue, payload) => clientOf(0).enqueue(queue, { type: "bench", payload }),
  work(queue, concurrency, handle, index = 0, batch = 0) {
    const stop = new AbortController();
    const handleAll = (jobs) => handle(jobs.map((job) => job.payload));
    const handlers = {
      bench: batch ? batchHandler(handleAll, { maxSize: batch, ordered: true }) : async (job) => handle(job.payload),
    };
    const working = clientOf(index).work({ queues: [queue], concurrency, handlers, signal: stop.signal, handleSignals: false });
    return async () => {
      stop.abort();
      await working;
      return performance.now();
    };
  },
});
