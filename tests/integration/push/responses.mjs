import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { api, isListening, listen, reply, secret, start, until, url, work } from "./support.mjs";

const enqueue = (job, queue = randomUUID()) => api(`queues/${queue}/jobs`, { payload: { name: "Zoë" }, ...job });
const outputOf = (pusher) => pusher.exited.then(() => pusher.output);
const stateOf = async ({ id }) => (await api(`jobs/${id}`)).state;

async function deliver(t, handle, { job, args = [], env } = {}) {
  const { id, queue } = await enqueue(job);
  await listen(t, handle);
  const pusher = work(t, [queue, "--url", url, "--once", ...args], env);
  await pusher.exited;
  return { ...(await api(`jobs/${id}`)), output: pusher.output };
}

const endless = (response) => response.write("x".repeat(65_536), (error) => error || endless(response));

for (const [name, handle, expected, args] of [
  ["JSON is the result", reply(200, '{"a":1}'), { state: "succeeded", result: { a: 1 } }],
  ["text is the result", reply(201, "OK"), { state: "succeeded", result: "OK" }],
  ["no body is no result", reply(204), { state: "succeeded", result: undefined }],
  ["a binary body is dropped", reply(200, Buffer.from([0x89, 0x50, 0xff])), { state: "succeeded", result: undefined }],
  [
    "a compressed body is dropped",
    reply(200, gzipSync("{}"), { "Content-Encoding": "gzip" }),
    { state: "succeeded", result: undefined },
  ],
  [
    "a compressed error has only its status",
    reply(500, gzipSync("No"), { "Content-Encoding": "gzip", "Content-Type": "text/html" }),
    { error: "HTTP 500" },
  ],
  ["an endless body times out", endless, { attempt: 1, error: /timeout of 3 s/ }, ["--timeout", "3s"]],
  ["a result that the cluster rejects is dropped", reply(200, "\n".repeat(900_000)), { state: "succeeded" }],
  ["an error has its status and body", reply(500, "No\nstock"), { attempt: 1, error: "HTTP 500: No stock" }],
  ["a redirect is not followed", reply(307, "", { Location: url }), { attempt: 1, error: `HTTP 307 (Location: ${url})` }],
  ["the endpoint can forbid retries", reply(422, "", { "RaftQueue-Retry": "false" }), { state: "dead" }],
  ["a broken connection fails", (response) => response.destroy(), { attempt: 1, error: /^The connection broke/ }],
  ["a stalled body times out", (response) => response.write("x"), { attempt: 1, error: /timeout of 3 s/ }, ["--timeout", "3s"]],
]) {
  test(name, async (t) => {
    const job = await deliver(t, handle, { args });
    for (const [field, value] of Object.entries(expected))
      (value instanceof RegExp ? assert.match : assert.deepEqual)(job[field], value);
  });
}

for (const [ending, outcome] of [
  ["end", "succeeded"],
  ["destroy", "failed"],
]) {
  test(`after 2 MB, the pusher waits for the response's ${ending}`, async (t) => {
    let isSaved = false;
    const job = await deliver(t, async (response) => {
      response.write("x".repeat(2_000_000));
      await sleep(1000);
      isSaved = !response.destroyed;
      response[ending]();
    });
    assert.deepEqual([isSaved, job.attempts[0].outcome, job.result], [true, outcome, undefined]);
  });
}

for (const [status, retryAfter] of [
  [409, "3600"],
  [429, "3600"],
  [503, "Mon, 01 Jan 2024 01:00:00 GMT"],
]) {
  test(`${status} releases the job for Retry-After`, async (t) => {
    const job = await deliver(t, reply(status, "", { "Retry-After": retryAfter, Date: "Mon, 01 Jan 2024 00:00:00 GMT" }));
    assert.deepEqual([job.attempt, Date.parse(job.runAt) - Date.parse(job.attempts[0].endedAt)], [0, 3_600_000]);
  });
}

test("the request describes the job, and no secret is logged or stored", async (t) => {
  writeFileSync("headers", "Authorization: Bearer private-one\r\n");
  writeFileSync("secret", `${secret}\n`);
  const traceparent = `00-${"1".repeat(32)}-${"2".repeat(16)}-01`;
  let seen;
  const job = await deliver(
    t,
    (response, payload, headers) => reply(500, JSON.stringify((seen = { ...headers, ...payload })))(response),
    {
      job: { type: "mail", headers: { traceparent } },
      args: ["--headers-file", "headers"],
      env: {
        RAFTQUEUE_WEBHOOK_HEADERS: "Key: private-two",
        RAFTQUEUE_WEBHOOK_SECRET: undefined,
        RAFTQUEUE_WEBHOOK_SECRET_FILE: "secret",
      },
    },
  );
  assert.deepEqual(
    ["job-id", "queue", "type", "attempt"].map((name) => seen[`raftqueue-${name}`]),
    [job.id, job.queue, "mail", "1"],
  );
  assert.deepEqual(
    [seen.name, seen.traceparent, seen.authorization, seen.key],
    ["Zoë", traceparent, "Bearer private-one", "private-two"],
  );
  assert.doesNotMatch(job.error + job.output, /private-/);
});

test("the request names the group and the scheduled time", async (t) => {
  const queue = randomUUID();
  await api(`schedules/${queue}`, { queue, everyMs: 1000, job: { group: "Zoë" } }, "PUT");
  t.after(() => api(`schedules/${queue}/pause`, {}));
  let seen;
  await listen(t, (response, _, headers) => response.end(() => (seen = headers)));
  await work(t, [queue, "--url", url, "--once"]).exited;
  const { scheduledFor } = await api(`jobs/${seen["raftqueue-job-id"]}`);
  assert.deepEqual([seen["raftqueue-group"], seen["raftqueue-scheduled-for"]], ["Zo%C3%AB", scheduledFor]);
});

test("a job's own timeout replaces --timeout", async (t) => {
  const slow = (response) => sleep(1500).then(() => response.end());
  assert.equal((await deliver(t, slow, { job: { timeoutMs: 100 * 86_400_000 }, args: ["--timeout", "1s"] })).state, "succeeded");
});

test("an untrusted certificate uses no attempt, and a private authority is accepted", async (t) => {
  const job = await enqueue({ maxAttempts: 1 });
  const args = [job.queue, "--url", url.replace("http", "https")];
  const server = await listen(t, reply(200), { key: readFileSync("key.pem"), cert: readFileSync("ca.pem") });
  const untrusting = work(t, [...args, "--once"]);
  assert.equal(await untrusting.exited, 1);
  assert.match(untrusting.output, /certificate/);
  server.close();
  const trusting = work(t, [...args, "--url-ca", "ca.pem"]);
  await until(() => trusting.output.includes("paused"));
  server.listen(process.env.PORT, "127.0.0.1");
  await until(async () => (await stateOf(job)) === "succeeded");
});

test("a connection to an HTTP/1.0 server is not reused", async (t) => {
  const { queue } = await enqueue({});
  const second = await enqueue({}, queue);
  const server = createServer((socket) =>
    socket.once("data", () => socket.on("data", () => socket.destroy()).write("HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")),
  ).listen(process.env.PORT, "127.0.0.1");
  t.after(() => server.close());
  assert.doesNotMatch(await outputOf(work(t, [queue, "--url", url, "--drain"])), /failed/);
  assert.equal(await stateOf(second), "succeeded");
});

test("an error does not repeat a secret in the path", async (t) => {
  const { queue } = await enqueue({});
  await listen(t, (response) => reply(404, `No ${response.req.url}`)(response));
  assert.match(await outputOf(work(t, [queue, "--url", `${url}/private-path`, "--once"])), /No \/jobs\/\*\*\*/);
});

test("a shutdown releases a request that outlasts the grace period", async (t) => {
  const job = await enqueue({ maxAttempts: 1 });
  await listen(t, () => pusher.kill());
  const pusher = work(t, [job.queue, "--url", url, "--grace", "100ms"]);
  assert.deepEqual([await pusher.exited, await stateOf(job)], [0, "ready"]);
});

test("a signal that arrives twice does not end the grace period", async (t) => {
  const job = await enqueue({});
  await listen(t, async (response) => {
    for (const pauseMs of [30, 1000]) await sleep(pauseMs, pusher.kill());
    response.end();
  });
  const pusher = work(t, [job.queue, "--url", url]);
  assert.deepEqual([await pusher.exited, await stateOf(job)], [0, "succeeded"]);
});

test("the guide's receiver accepts only signed jobs", async (t) => {
  const job = await enqueue({ payload: { to: "ada@example.org" } });
  start(t, "node", ["guide.mjs"]);
  work(t, [job.queue, "--url", url]);
  await until(async () => (await stateOf(job)) === "succeeded");
  assert.equal((await fetch(url, { method: "POST", body: "{}" })).status, 401);
});

test("the guide's receiver verifies any payload", async (t) => {
  start(t, "node", ["guide.mjs"]);
  await until(() => isListening(url));
  for (const [text, contentType] of [
    ["a,b\n1,2", "text/csv"],
    ["\x89PNG\xff", "image/png"],
  ]) {
    const { queue } = await enqueue({ payload: undefined, payloadBase64: btoa(text), contentType });
    assert.match(await outputOf(work(t, [queue, "--url", url, "--success-status", "204", "--once"])), /succeeded/);
  }
});

test("the guide's receiver skips a retry, but not an operator's second run", async (t) => {
  const job = await enqueue({ retry: { baseMs: 1 } });
  const receiver = start(t, "node", ["guide.mjs"]);
  await until(() => isListening(url));
  const push = (status) => work(t, [job.queue, "--url", url, "--success-status", status, "--once"]).exited;
  const runs = () => receiver.output.split("Sending").length - 1;
  assert.deepEqual([await push("200"), await push("204"), runs()], [1, 0, 1]);
  await api(`jobs/${job.id}/retry`, {});
  assert.deepEqual([await push("204"), runs()], [0, 2]);
});

test("invalid settings fail at startup without being repeated", async (t) => {
  for (const [args, env] of [
    ["--url ftp://private"],
    ["--url http://a:private@127.0.0.1"],
    ["--timeout 1s -- cat"],
    ...["-- cat", "--timeout 0s", "--success-status 404", "--success-status 204,", "--url-ca ca.pem"].map((more) => [
      `--url ${url} ${more}`,
    ]),
    ...["", "whsec_private=", "private!"].map((value) => [`--url ${url}`, { RAFTQUEUE_WEBHOOK_SECRET: value }]),
    ...["private", "a b: private", "Content-Length: 1", "A: 1\na: 2"].map((value) => [
      `--url ${url}`,
      { RAFTQUEUE_WEBHOOK_HEADERS: value },
    ]),
  ]) {
    const pusher = work(t, ["none", "--drain", ...args.split(" ")], env);
    assert.equal(await pusher.exited, 2, `${args} ${JSON.stringify(env)}`);
    assert.doesNotMatch(pusher.output, /private/);
  }
});
