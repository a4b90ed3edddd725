// Shared by the tests. run.mjs sets RAFTQUEUE_SERVER and RAFTQUEUE_TOKEN for a node with two shards.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { RaftQueue } from "raftqueue";

export const server = process.env.RAFTQUEUE_SERVER;
export const client = new RaftQueue({ requestTimeoutMs: 60_000, retryForMs: 60_000 });

/** An address that refuses connections. */
export const deadServer = "http://127.0.0.1:2";

export const uniqueName = () => `q-${crypto.randomUUID()}`;

export async function api(method, path, body) {
  const headers = { "Content-Type": "application/json", Authorization: `Bearer ${process.env.RAFTQUEUE_TOKEN}` };
  const response = await fetch(`${server}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
  return text ? JSON.parse(text) : undefined;
}

export async function uniqueNameInShardOf(queue) {
  const shardOf = async (name) => {
    const headers = { Authorization: `Bearer ${process.env.RAFTQUEUE_TOKEN}` };
    const response = await fetch(`${server}/v1/queues/${name}`, { headers });
    await response.text();
    return response.headers.get("RaftQueue-Index").split(":")[0];
  };
  for (;;) {
    const name = uniqueName();
    if ((await shardOf(name)) === (await shardOf(queue))) return name;
  }
}

export const jobsIn = async (queue) => (await api("GET", `jobs?queue=${queue}&limit=1000`)).jobs;

export async function createToken(roles, queues) {
  const name = uniqueName();
  return { name, token: (await api("POST", "tokens", { name, roles, queues })).token };
}

/** Returns the first truthy value of `probe`. */
export async function until(probe) {
  for (const deadline = Date.now() + 90_000; Date.now() < deadline; await sleep(20)) {
    const value = await probe();
    if (value) return value;
  }
  throw new Error(`Timed out waiting for ${probe}`);
}

export const jobWhere = (id, condition) => until(() => client.getJob(id).then((job) => condition(job) && job));

export function gate() {
  let open;
  return { opened: new Promise((resolve) => (open = resolve)), open };
}

/** Rejects with the signal's reason when it is aborted. */
export async function aborted(signal) {
  if (!signal.aborted) await once(signal, "abort");
  throw signal.reason;
}

const cleanUps = new WeakMap();

/** Like `t.after`, but in reverse order, so that a worker stops before the proxy that it uses. */
function cleanUp(t, action) {
  if (!cleanUps.has(t)) {
    cleanUps.set(t, []);
    t.after(async () => {
      for (const each of cleanUps.get(t)) await each();
    });
  }
  cleanUps.get(t).unshift(action);
}

/** Starts a worker that stops at the end of the test. */
export function startWorker(t, options, owner = client) {
  const controller = new AbortController();
  const messages = [];
  const logger = { warn: (message) => messages.push(message), error: (message) => messages.push(message) };
  const done = owner.work({ signal: controller.signal, handleSignals: false, gracePeriodMs: 0, logger, ...options });
  const stop = () => (controller.abort(), done);
  const settled = Promise.allSettled([done]);
  cleanUp(t, () => (controller.abort(), settled));
  return { done, stop, messages };
}

/** Enqueues one job, optionally with a resume state from an earlier lease, and starts a worker that handles it with `run`. */
export async function runJob(t, run, { job, resumeState, handlers, worker, proxy } = {}) {
  const queue = uniqueName();
  const { id } = await client.enqueue(queue, { type: "run", ...job });
  if (resumeState !== undefined) {
    const { jobs } = await api("POST", "leases", { queues: [queue] });
    await api("POST", "leases/release", { releases: [{ token: jobs[0].lease.token, resumeState }] });
  }
  const started = startWorker(t, { queues: [queue], handlers: { run, ...handlers }, ...worker }, proxy?.client);
  return { id, queue, worker: started, result: () => client.waitForResult(id, { timeoutMs: 90_000 }) };
}

/**
 * Starts a proxy for the node. `intercept(request, forward)` may return a response `{ status, headers, text }`, `"drop"` to break
 * the connection, or nothing to forward the request. `forward()` sends the request to the node and returns its response.
 */
export async function startProxy(t, intercept = () => {}) {
  const requests = [];
  const proxy = createServer(async (incoming, outgoing) => {
    const closed = new AbortController();
    outgoing.on("close", () => closed.abort());
    try {
      const { method, url: path } = incoming;
      const body = (await buffer(incoming)).toString() || undefined;
      const request = { method, path, body, key: incoming.headers["idempotency-key"], closed: closed.signal };
      const headers = Object.entries(incoming.headers).filter(([name]) => /^(auth|content-type|idempotency|if-)/.test(name));
      const forward = async () => {
        const response = await fetch(server + path, { method, headers, body, signal: closed.signal });
        return { status: response.status, text: await response.text() };
      };
      requests.push(request);
      const response = (await intercept(request, forward)) ?? (await forward());
      if (response === "drop") outgoing.destroy();
      else outgoing.writeHead(response.status, response.headers).end(response.text);
    } catch (error) {
      if (!closed.signal.aborted) throw error;
    }
  });
  proxy.keepAliveTimeout = 0;
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  cleanUp(t, () => proxy.close().closeAllConnections());
  const url = `http://127.0.0.1:${proxy.address().port}`;
  return { url, requests, client: new RaftQueue({ servers: [url], requestTimeoutMs: 60_000, retryForMs: 60_000 }) };
}

/** Returns the bodies of the lease requests that a proxy has received. */
export const leaseRequests = (proxy) =>
  proxy.requests.filter(({ path }) => path === "/v1/leases").map(({ body }) => JSON.parse(body));

export const problem = (status, code, more) => ({ status, text: JSON.stringify({ code, detail: code, ...more }) });

/** Runs Node.js in the working directory. `exited` resolves to the exit code. */
export function startNode(t, args, env = {}) {
  const child = spawn(process.execPath, args, { env: { ...process.env, ...env } });
  const run = { child, output: "", exited: once(child, "close").then(([code, signal]) => code ?? signal) };
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (run.output += data));
  cleanUp(t, () => child.kill("SIGKILL"));
  return run;
}

/** Asserts that a handler makes its job dead with this message, even though it catches the error. Returns the job. */
export async function assertRejected(t, run, message, options) {
  const catching = (job) => (async () => run(job))().catch(() => "caught");
  const { id } = await runJob(t, catching, { job: { maxAttempts: 1 }, ...options });
  const job = await jobWhere(id, ({ finishedAt }) => finishedAt);
  assert.deepEqual([job.state, job.reason], ["dead", "nacked"]);
  assert.match(job.error, message);
  return job;
}
