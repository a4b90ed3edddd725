import type { Agent, ClientRequest, IncomingMessage, RequestOptions } from "node:http";
import { after, onAbort, timeoutError } from "../async.js";
import { nodeProcess } from "../settings.js";
import { failedToConnect, type Exchange, type HttpRequest, type HttpResult } from "./exchange.js";
import { GrowingTimeout } from "./failover.js";

/** Shorter than the idle timeouts of common servers and proxies, so that a request rarely meets a connection that is closing. */
const IDLE_TIMEOUT_MS = 4_000;

const MAX_JOINED_LENGTH = 32_768;

interface Endpoint {
  send(options: RequestOptions): ClientRequest;
  agent: Agent;
  hostname: string;
  url: URL;
  /** Covers the name lookup, the connection and the TLS handshake. */
  connectTimeout: GrowingTimeout;
}

/** All clients share their connections. An agent unreferences idle sockets, so they do not keep the process alive. */
const agents: Record<string, Agent> = {};

/**
 * Returns an exchange that uses `node:http` and `node:https`, which need much less CPU time than the `fetch` of Node.js. Returns
 * `undefined` in other runtimes, also in those that emulate these modules on top of their own `fetch`.
 */
export function nodeExchange(servers: readonly string[]): Exchange | undefined {
  const { userAgent = "Node.js" } = (globalThis as { navigator?: { userAgent?: string } }).navigator ?? {};
  if (!nodeProcess()?.getBuiltinModule || !userAgent.startsWith("Node.js")) return undefined;
  const endpoints = new Map(servers.map((server) => [server, toEndpoint(new URL(server))]));
  return (request) => exchange(endpoints.get(request.server)!, request);
}

function toEndpoint(url: URL): Endpoint {
  // Bundlers do not resolve these calls, unlike imports.
  const http = url.protocol === "https:" ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
  const agent = (agents[url.protocol] ??= new http.Agent({ keepAlive: true, timeout: IDLE_TIMEOUT_MS }));
  const connectTimeout = new GrowingTimeout(10_000, 60_000);
  return { send: (options) => http.request(options), agent, hostname: url.hostname.replace(/^\[|\]$/g, ""), url, connectTimeout };
}

function exchange({ send, agent, hostname, url, connectTimeout }: Endpoint, request: HttpRequest): Promise<HttpResult> {
  const { method, headers, body, signal } = request;
  return new Promise((resolve) => {
    const outgoing = send({ agent, hostname, port: url.port, method, path: url.pathname + request.path, headers });
    // A tracer may have added this header, which the cluster would copy to the jobs of all callers.
    if (request.isShared && !outgoing.headersSent) outgoing.removeHeader("traceparent");
    // A failure on a reused connection is ambiguous: a connection that the server had closed before the request looks the same
    // as one that broke after the server had applied it.
    let isConnected = outgoing.reusedSocket;
    let isSettled = false;
    const cleanups: (() => void)[] = [];

    function settle(result: HttpResult): void {
      isSettled = true;
      for (const cleanup of cleanups.splice(0)) cleanup();
      resolve(result);
    }

    function fail(error: unknown, mayBeSent = isConnected): void {
      if (isSettled) return;
      settle({ error, mayBeSent });
      outgoing.destroy();
    }

    function timeOut(): void {
      // After a normal close, the kernel would still deliver the request, whose jobs no worker receives. Node.js cannot reset
      // a TLS connection.
      if (request.path === "v1/leases" && isConnected && url.protocol === "http:") outgoing.socket?.resetAndDestroy();
      fail(timeoutError());
      closeIdle(agent, `${hostname}:${url.port || (url.protocol === "https:" ? 443 : 80)}:`);
    }

    if (!isConnected) {
      const { currentMs } = connectTimeout;
      const cancel = after(currentMs, () => {
        connectTimeout.record(currentMs);
        fail(new Error("The connection attempt timed out."));
      });
      cleanups.push(cancel);
      onConnected(outgoing, url, () => {
        isConnected = true;
        cancel();
      });
    }
    outgoing.on("error", (error) => fail(error, isConnected && !failedToConnect(error)));
    outgoing.on("response", (incoming) => read(incoming, settle, fail));
    // Node.js joins a string with the headers, which saves a small request a write but copies a large one several times.
    outgoing.end(body && body.length > MAX_JOINED_LENGTH ? Buffer.from(body) : body);
    cleanups.push(after(request.timeoutMs, timeOut));
    if (request.watch) cleanups.push(request.watch.start(timeOut));
    if (signal) cleanups.push(onAbort(signal, () => fail(signal.reason)));
  });
}

/** Behind a load balancer, idle connections may lead to the same frozen node as one that timed out. */
function closeIdle(agent: Agent, namePrefix: string): void {
  for (const [name, sockets = []] of Object.entries(agent.freeSockets)) {
    if (name.startsWith(namePrefix)) for (const socket of sockets) socket.destroy();
  }
}

/** Calls `callback` as soon as the request can leave this process. */
function onConnected(outgoing: ClientRequest, url: URL, callback: () => void): void {
  outgoing.once("socket", (socket) => {
    if (socket.connecting) socket.once(url.protocol === "https:" ? "secureConnect" : "connect", callback);
    else callback();
  });
}

function read(incoming: IncomingMessage, onEnd: (result: HttpResult) => void, onError: (error: Error) => void): void {
  const chunks: Buffer[] = [];
  incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
  incoming.on("error", onError);
  incoming.on("end", () => {
    const bytes = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
    onEnd({ status: incoming.statusCode!, text: bytes.toString() });
  });
}
