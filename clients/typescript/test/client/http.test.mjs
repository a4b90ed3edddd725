// What the client concludes from the state of a connection, with node:http and with fetch.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTcpServer } from "node:net";
import { describe, test } from "node:test";
import { OutcomeUnknownError, RaftQueue, RequestFailedError } from "raftqueue";
import { deadServer } from "../support.mjs";

/** Starts a server, and returns its host and its connections. */
async function listen(t, server) {
  const sockets = [];
  server.on("connection", (socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => (server.close(), sockets.forEach((socket) => socket.destroy())));
  return { host: `127.0.0.1:${server.address().port}`, sockets };
}

for (const [name, options] of [
  ["node:http", {}],
  ["fetch", { fetch }],
]) {
  const connect = (server, more) => new RaftQueue({ servers: [server], retryForMs: 0, ...options, ...more });

  describe(`a client with ${name}`, { concurrency: true }, () => {
    test("keeps the path of the server, and decodes characters that span chunks", async (t) => {
      const { host } = await listen(
        t,
        createServer((request, response) => {
          const bytes = Buffer.from(JSON.stringify({ id: `😀${request.url}` }));
          response.write(bytes.subarray(0, 9), () => response.end(bytes.subarray(9)));
        }),
      );
      assert.equal((await connect(`http://${host}/prefix`).getJob("a b")).id, "😀/prefix/v1/jobs/a%20b");
    });

    test("reports a refused connection as failed", async () => {
      await assert.rejects(connect(deadServer).enqueue("q", {}), RequestFailedError);
    });

    for (const [what, handle] of [
      ["a timeout", () => {}],
      ["a broken connection", (request) => request.socket.destroy()],
      ["a truncated response", (request, response) => response.write('{"id":"1"}', () => request.socket.destroy())],
    ]) {
      test(`reports ${what} as unknown`, async (t) => {
        const { host } = await listen(t, createServer(handle));
        const client = connect(`http://${host}`, { requestTimeoutMs: what === "a timeout" ? 200 : 60_000 });
        await assert.rejects(client.enqueue("q", {}), OutcomeUnknownError);
      });
    }
  });
}

test("the delay of no_leader applies once all servers were tried", async (t) => {
  const fetch = t.mock.fn(async () => Response.json({ code: "no_leader", retryAfterMs: 3_600_000 }, { status: 503 }));
  await assert.rejects(new RaftQueue({ servers: ["http://a.test", "http://b.test"], fetch }).getJob("7"), RequestFailedError);
  assert.equal(fetch.mock.callCount(), 2);
});

describe("a connection", { concurrency: true }, () => {
  /** Starts a server that responds once on each connection, and closes it when another request arrives. */
  async function listenOnce(t) {
    const [used, requests] = [new Set(), []];
    const server = createServer(({ socket, headers }, response) => {
      requests.push(headers);
      if (used.has(socket)) socket.destroy();
      else response.end('{"id":"7"}');
      used.add(socket);
    });
    return { ...(await listen(t, server)), requests };
  }

  test("is not reused after another one to its server has timed out", async (t) => {
    const frozen = new Set();
    let unanswered = 0;
    const server = createServer(({ socket }, response) => (frozen.has(socket) ? unanswered++ : response.end('{"id":"7"}')));
    const { host, sockets } = await listen(t, server);
    const servers = [`http://${host}`];
    await Promise.all([1, 2, 3].map(() => new RaftQueue({ servers }).getJob("7")));
    for (const socket of sockets) frozen.add(socket);
    await new RaftQueue({ servers, requestTimeoutMs: 300, retryForMs: 90_000 }).getJob("7");
    assert.ok(unanswered <= 1, `${unanswered} attempts used a frozen connection`);
  });

  test("is reused, and a failure on it is unknown, because the server may have applied the request", async (t) => {
    const { host, sockets, requests } = await listenOnce(t);
    const client = new RaftQueue({ servers: [`http://${host}`], retryForMs: 0 });
    await client.enqueue("q", {});
    await assert.rejects(client.enqueue("q", {}), OutcomeUnknownError);
    assert.deepEqual([sockets.length, requests[0]["user-agent"]], [1, undefined]); // fetch would send a user agent.
  });

  test("that has gone stale is replaced, and the request keeps its key", async (t) => {
    const { host, sockets, requests } = await listenOnce(t);
    const client = new RaftQueue({ servers: [`http://${host}`] });
    await client.enqueue("q", {});
    assert.equal((await client.enqueue("q", {})).id, "7");
    assert.deepEqual([sockets.length, requests[2]["idempotency-key"]], [2, requests[1]["idempotency-key"]]);
  });

  test("is closed by the client when it is idle, but not during a slow request", async (t) => {
    // The hint makes the client close idle connections after one second instead of four.
    const server = createServer((request, response) => {
      setTimeout(() => response.setHeader("Keep-Alive", "timeout=2").end('{"id":"7"}'), request.method === "GET" ? 1_200 : 0);
    });
    server.keepAliveTimeout = 0;
    const { host, sockets } = await listen(t, server);
    const client = new RaftQueue({ servers: [`http://${host}`], retryForMs: 0 });
    await client.enqueue("q", {});
    await client.getJob("7");
    await once(sockets.at(-1), "end");
  });

  test("whose TLS handshake never ends has sent nothing", async (t) => {
    const { host } = await listen(t, createTcpServer());
    const client = new RaftQueue({ servers: [`https://${host}`], retryForMs: 0, requestTimeoutMs: 200 });
    await assert.rejects(client.enqueue("q", {}), RequestFailedError);
  });
});

test("event ids and indexes may gain shards", async (t) => {
  const next = { 6: "7", 7: "7-0-3.1", "7-0-3.1": "8-0-4" };
  const server = createServer((request, response) => {
    response.setHeader("RaftQueue-Index", "0:7,2:3");
    if (request.url !== "/v1/events") return response.end('{"id":"j"}');
    response.setHeader("Content-Type", "text/event-stream");
    response.end(`id: ${next[request.headers["last-event-id"]]}\ndata: {"job":"j"}\n\n`);
  });
  const client = new RaftQueue({ servers: [`http://${(await listen(t, server)).host}`] });
  const ids = [];
  for await (const { id } of client.watch(undefined, { after: "6" })) if (ids.push(id) === 3) break;
  assert.deepEqual(ids, Object.values(next));
  assert.equal((await client.getJob("j")).id, "j");
});
