import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Webhook } from "standardwebhooks";

export const secret = (process.env.RAFTQUEUE_WEBHOOK_SECRET = `whsec_${randomBytes(32).toString("base64")}`);
export const url = `http://127.0.0.1:${process.env.PORT}/jobs`;

/** Calls the first node, and repeats a read during an election. */
export async function api(path, body, method = "POST") {
  const post = body && { method, body: JSON.stringify(body), headers: { "Content-Type": "application/json" } };
  const response = await fetch(`${process.env.RAFTQUEUE_SERVER.split(",")[0]}/v1/${path}`, post);
  const text = await response.text();
  if (!body && response.status === 503) return api(path);
  assert.ok(response.ok, text);
  return text && JSON.parse(text);
}

/** Returns the name of a new queue, whose jobs have their index as the payload. */
export async function enqueueMany(count, job) {
  const queue = randomUUID();
  await api(`queues/${queue}/jobs`, { jobs: Array.from({ length: count }, (_, payload) => ({ payload, ...job })) });
  return queue;
}

export const countsOf = async (queue) => (await api(`queues/${queue}`)).counts;
export const reply = (status, body, headers) => (response) => response.writeHead(status, headers).end(body);

export const isListening = (address) =>
  new Promise((resolve) => {
    const socket = connect(new URL(address).port, "127.0.0.1", () => resolve(socket.destroy().destroyed));
    socket.on("error", () => resolve(false));
  });

export async function until(condition) {
  for (const deadline = Date.now() + 180_000; !(await condition()); await sleep(20))
    assert.ok(Date.now() < deadline, `${condition}`);
}

/** A request with an invalid signature fails the test. */
export async function listen(t, handle, tls) {
  const server = (tls ? https : http).createServer(tls ?? {}, async (request, response) => {
    const body = await buffer(request).catch((error) => assert.equal(error.code, "ECONNRESET"));
    if (body) handle(response, new Webhook(secret).verify(body, request.headers), request.headers);
  });
  await once(server.listen(process.env.PORT, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return server;
}

export function start(t, program, args, env, signal = "SIGKILL") {
  const child = Object.assign(spawn(program, args, { env: { ...process.env, ...env } }), { output: "" });
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (child.output += data));
  child.exited = once(child, "close").then(([code]) => code);
  t.after(() => child.kill(signal) && child.exited);
  return child;
}

export const work = (t, args, env) => start(t, "raftqueue", ["work", ...args], env);
