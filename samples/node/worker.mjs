// Processes jobs from the "thumbnails" queue, using only built-in Node.js modules. Usage: node worker.mjs [URL…]
import { setTimeout as sleep } from 'node:timers/promises';

const servers = process.argv.length > 2 ? process.argv.slice(2) : ['http://127.0.0.1:8001'];

/** Tries each node in turn until one responds. The idempotency key makes retries safe. */
async function post(path, body) {
  const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': crypto.randomUUID() };
  for (;;) {
    const response = await fetch(servers[0] + path, { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(30_000) }).catch(() => null);
    if (response?.ok) return response.json();
    if (response && response.status < 500) throw new Error(await response.text()); // a client error, so do not retry
    servers.push(servers.shift());
    await sleep(200);
  }
}

async function resize(image, signal) {
  console.log('resizing', image.file);
  for (let frame = 0; frame < (image.frames ?? 1); frame++) await sleep(100, null, { signal }); // simulates work
  return { file: image.file.replace('.', '-small.'), width: image.width ?? 320 };
}

for (;;) {
  const { jobs } = await post('/v1/leases', { queues: ['thumbnails'], waitMs: 20_000, worker: 'node' });
  for (const { payload, lease: { token } } of jobs) {
    // Extend the lease while the job runs. Abort the work if the job is cancelled or the lease is lost.
    const stop = new AbortController();
    const heartbeat = setInterval(async () => {
      const [extended] = (await post('/v1/leases/extend', { extends: [{ token, leaseMs: 30_000 }] })).results;
      if (extended.cancelRequested || extended.status === 'lease_lost') stop.abort();
    }, 10_000);
    try {
      const result = await resize(payload, stop.signal);
      await post('/v1/leases/ack', { acks: [{ token, result }] });
    } catch (error) {
      await post('/v1/leases/nack', { nacks: [{ token, error: String(error.stack) }] }); // the job is retried later
    } finally {
      clearInterval(heartbeat);
    }
  }
}
