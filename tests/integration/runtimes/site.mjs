// An application for workerd. All requests share its clients, as in the Next.js guide.
import { RaftQueue } from "./index.js";
import options from "./options.json";

const client = new RaftQueue(options);

const actions = {
  enqueue: (queue, payload) => client.enqueue(queue, { payload }),
  work: (queue) => client.work({ queues: [queue], handlers: { run() {} }, signal: AbortSignal.abort() }),
  async roundTrip(queue, payload) {
    const [{ id }, [other]] = await Promise.all([
      client.enqueue(queue, { payload }),
      client.enqueueMany(queue, [{ delayMs: 1e7 }]),
    ]);
    await client.cancelJob(other.id);
    return [(await client.getJob(id)).payload, await client.waitForResult(id, { timeoutMs: 90_000 })];
  },
};

export default {
  async fetch(request) {
    const [action, ...args] = await request.json();
    return Response.json((await actions[action](...args).catch(String)) ?? null);
  },
};
