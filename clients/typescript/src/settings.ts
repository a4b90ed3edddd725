import type { ClientOptions } from "./types/client.js";

// The package imports no Node.js module, so that it also loads where only web APIs exist.
const environment = (name: string) => globalThis.process?.env[name] || undefined;

/** The edge runtime of Next.js has a `process` whose functions throw. */
export const nodeProcess = () => ("EdgeRuntime" in globalThis ? undefined : globalThis.process);

export const isWorkerd = "WebSocketPair" in globalThis;

/** In these runtimes, timers and I/O end with the incoming request that started them, so calls must not share any work. */
export const isRequestScoped = isWorkerd || "EdgeRuntime" in globalThis;

/** Returns the base URLs of the servers, each with a trailing slash. */
export function resolveServers(servers: ClientOptions["servers"]): string[] {
  servers ??= environment("RAFTQUEUE_SERVER") ?? "http://127.0.0.1:8001";
  const list = typeof servers === "string" ? servers.split(",").filter((server) => server.trim()) : servers;
  if (list.length === 0) throw new TypeError("At least one server is required.");
  return list.map((server) => {
    const url = URL.canParse(String(server)) ? new URL(server) : undefined;
    if (url?.username || url?.password)
      throw new TypeError("A server address must not contain credentials. Use the token option.");
    if (url?.protocol !== "http:" && url?.protocol !== "https:")
      throw new TypeError(`${server} is not an HTTP or HTTPS address.`);
    return url.origin + url.pathname.replace(/\/?$/, "/");
  });
}

export function resolveToken(token: string | undefined): string | undefined {
  token = (token ?? tokenFromEnvironment())?.trim();
  if (token !== undefined && !/^[ -~]+$/.test(token)) throw new TypeError("The token is empty or is not printable ASCII.");
  return token;
}

function tokenFromEnvironment(): string | undefined {
  const token = environment("RAFTQUEUE_TOKEN");
  const file = environment("RAFTQUEUE_TOKEN_FILE");
  if (token && file) throw new TypeError("RAFTQUEUE_TOKEN and RAFTQUEUE_TOKEN_FILE are both set; unset one of them.");
  return file ? process.getBuiltinModule("node:fs").readFileSync(file, "utf8") : token;
}

export function defaultWorkerName(): string {
  const host = nodeProcess()?.getBuiltinModule?.("node:os").hostname();
  return host ? `${host}-${process.pid}` : `worker-${crypto.randomUUID()}`;
}

export function requireAtLeast(name: string, value: number, minimum: number): number {
  if (typeof value !== "number" || !(value >= minimum))
    throw new RangeError(`${name} must be ${minimum} or more, but is ${value}.`);
  return value;
}

export function requireInteger(name: string, value: number, minimum: number): number {
  if (!Number.isInteger(value)) throw new RangeError(`${name} must be an integer, but is ${value}.`);
  return requireAtLeast(name, value, minimum);
}
