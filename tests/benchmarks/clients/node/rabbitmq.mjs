// Usage: node rabbitmq.mjs PORT, where the nodes listen on PORT and the next two ports.
import assert from "node:assert/strict";
import { promisify } from "node:util";
import { connect } from "amqplib";
import { serve } from "./workloads.mjs";

async function openChannel(node) {
  const connection = await connect(`amqp://127.0.0.1:${Number(process.argv[2]) + node}`, { noDelay: true });
  return connection.createConfirmChannel();
}

// The node that declares a queue becomes its leader, so the producer and the consumer use a follower, as with RaftQueue.
const [administrator, producer, consumer] = await Promise.all([1, 0, 0].map(openChannel));
const send = promisify(producer.sendToQueue.bind(producer));

await serve({
  prepare: ({ queue }) => administrator.assertQueue(queue, { durable: true, arguments: { "x-queue-type": "quorum" } }),
  enqueue: (queue, payload) => send(queue, Buffer.from(JSON.stringify(payload)), { persistent: true }),
  work(queue, concurrency, handle) {
    const consuming = consumer.prefetch(concurrency).then(() =>
      consumer.consume(queue, async (message) => {
        await handle(JSON.parse(message.content));
        consumer.ack(message);
      }),
    );
    return async () => {
      await consumer.cancel((await consuming).consumerTag);
      return performance.now();
    };
  },
  async verify({ workload, queue, count }) {
    const { messageCount } = await administrator.deleteQueue(queue);
    assert.equal(messageCount, workload === "enqueue" ? count : 0);
  },
});
