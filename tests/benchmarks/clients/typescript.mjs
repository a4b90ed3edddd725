// The load of typescript.sh. Each side has 64 producers that await one job per call, and runs up to 64 jobs at a time. Both talk
// to the leader from this process. The producers stop after SECONDS, and the clock stops when the last job is acknowledged.
//
// Usage: node typescript.mjs URL ROUNDS SECONDS
import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { Agent } from "node:http";
import { DeleteMessageCommand, ReceiveMessageCommand, SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";
import { RaftQueue } from "raftqueue";

const CONCURRENCY = 64;
const SOCKET_COUNTS = [32, 64, 96, 128, 256];
const MIN_RATIO = 3;
const [url, rounds, seconds] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])];
const text = "x".repeat(100);

const get = async (path) => (await fetch(`${url}/v1/${path}`)).json();
const inParallel = (action) => Promise.all(Array.from({ length: CONCURRENCY }, action));
const median = (values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];

const [shard] = (await get("cluster")).shards;
const leader = shard.members.find(({ id }) => id === shard.leader).http.replace(/\/$/, "");

function ourClient() {
  const client = new RaftQueue({ servers: [leader] });
  return {
    send: (queue, payload) => client.enqueue(queue, { type: "bench", payload }),
    consume: (queue, handle, signal) =>
      client.work({
        queues: [queue],
        concurrency: CONCURRENCY,
        handlers: { bench: (job) => handle(job.payload) },
        signal,
        handleSignals: false,
      }),
  };
}

function awsSdk(maxSockets) {
  const sqs = new SQSClient({
    endpoint: leader,
    region: "us-east-1",
    credentials: { accessKeyId: "any", secretAccessKey: "any" },
    requestHandler: { httpAgent: new Agent({ keepAlive: true, maxSockets }), socketAcquisitionWarningTimeout: 3_600_000 },
  });
  const urlOf = (queue) => `${leader}/000000000000/${queue}`;
  // Long polls could occupy all sockets and starve the producers, so the SDK uses them only if it has enough sockets.
  const WaitTimeSeconds = maxSockets > CONCURRENCY ? 10 : 0;
  async function receive(QueueUrl, handle, abortSignal) {
    while (!abortSignal.aborted) {
      const command = new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 1, WaitTimeSeconds });
      const response = await sqs.send(command, { abortSignal }).catch((error) => assert.ok(abortSignal.aborted, error));
      for (const { Body, ReceiptHandle } of response?.Messages ?? []) {
        handle(JSON.parse(Body));
        await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));
      }
    }
  }
  return {
    maxSockets,
    send: (queue, payload) => sqs.send(new SendMessageCommand({ QueueUrl: urlOf(queue), MessageBody: JSON.stringify(payload) })),
    consume: (queue, handle, signal) => inParallel(() => receive(urlOf(queue), handle, signal)),
  };
}

/** Returns the completed jobs per second, after the cluster has confirmed that every job succeeded. */
async function measure(side) {
  const queue = `bench-${crypto.randomUUID()}`;
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const unhandled = new Set();
  let sent = 0;
  let isProducing = true;
  const stopIfDone = () => void (!isProducing && unhandled.size === 0 && stop.abort());
  const watchdog = setTimeout(() => assert.fail(`${unhandled.size} jobs were not handled.`), (seconds + 120) * 1000);

  const start = performance.now();
  const consuming = side.consume(queue, ({ number }) => (unhandled.delete(number), stopIfDone()), stop.signal);
  await inParallel(async () => {
    while (performance.now() - start < seconds * 1000) {
      unhandled.add(++sent);
      await side.send(queue, { number: sent, text });
    }
  });
  isProducing = false;
  stopIfDone();
  await consuming;
  const elapsedMs = performance.now() - start;
  clearTimeout(watchdog);

  const { enqueuedTotal, succeededTotal } = await get(`queues/${queue}`);
  assert.deepEqual({ enqueuedTotal, succeededTotal }, { enqueuedTotal: sent, succeededTotal: sent });
  return Math.round((sent * 1000) / elapsedMs);
}

const client = ourClient();
const candidates = SOCKET_COUNTS.map(awsSdk);
for (const side of [client, candidates.at(-1)]) await measure(side); // warms up the JIT compilers
for (const sdk of candidates) console.log(`SDK with ${sdk.maxSockets} sockets: ${(sdk.rate = await measure(sdk))} jobs/s`);
const sdk = candidates.reduce((best, each) => (each.rate > best.rate ? each : best));

const rates = new Map([client, sdk].map((side) => [side, []]));
for (let round = 1; round <= rounds; round++) {
  for (const side of round % 2 ? [client, sdk] : [sdk, client]) rates.get(side).push(await measure(side));
  console.log(`Round ${round}: raftqueue ${rates.get(client).at(-1)} jobs/s, SDK ${rates.get(sdk).at(-1)} jobs/s`);
}

const [ours, theirs] = [median(rates.get(client)), median(rates.get(sdk))];
console.log(`\n| Client | Completed jobs per second (median) |\n| --- | --- |\n| \`raftqueue\` | ${ours} |`);
console.log(`| AWS SDK for JavaScript, ${sdk.maxSockets} sockets | ${theirs} |\n\nRatio: ${(ours / theirs).toFixed(1)}`);
process.exitCode = ours / theirs >= MIN_RATIO ? 0 : 1;
