import type { AddressInfo } from "node:net";
import { sleep } from "../async.js";
import { fetchExchange } from "../http/fetch.js";
import { nodeExchange } from "../http/node.js";

const START_TIMEOUT_MS = 120_000;
const POLL_MS = 20;

/** Another process can take a free port before the node binds it. */
const START_ATTEMPTS = 3;

export interface TestNodeOptions {
  /** The `raftqueue` program. Default: `RAFTQUEUE_EXECUTABLE`, or else `raftqueue` on the `PATH`. */
  executable?: string;
}

export interface TestNode {
  /** The node's address, for the `servers` option of a client or for `RAFTQUEUE_SERVER`. */
  readonly url: string;
  /** Kills the node and deletes its data. Stop the workers first, because they would keep trying to reach it. */
  readonly stop: () => Promise<void>;
}

/**
 * Starts an empty cluster of one node on a free port, with its data in a temporary directory, and resolves when it is ready. It
 * requires no token. If this process exits without calling `stop`, the node exits too, but its directory remains.
 *
 * @throws `Error` if the program is not found, or with the node's output if it does not start.
 */
export async function startNode(options: TestNodeOptions = {}): Promise<TestNode> {
  const { executable = process.env.RAFTQUEUE_EXECUTABLE || "raftqueue" } = options;
  for (let attempt = 1; ; attempt++) {
    const node = await launch(executable);
    const deadline = performance.now() + START_TIMEOUT_MS;
    while (!node.hasExited && performance.now() < deadline) {
      if (await isReady(node.url, node.clusterId)) return { url: node.url, stop: node.stop };
      await sleep(POLL_MS);
    }
    const mayRetry = node.hasExited && attempt < START_ATTEMPTS;
    await node.stop();
    if (node.error) {
      const advice = "Add raftqueue to the PATH, or set RAFTQUEUE_EXECUTABLE.";
      throw new Error(`The program ${executable} cannot be started. ${advice}`, { cause: node.error });
    }
    if (!mayRetry) throw new Error(`The node did not start. Its output:\n${node.output}`);
  }
}

async function launch(executable: string) {
  const fs = process.getBuiltinModule("node:fs/promises");
  const [httpPort, peerPort] = await freePorts(2);
  const directory = await fs.mkdtemp(`${process.getBuiltinModule("node:os").tmpdir()}/raftqueue-`);
  const clusterId = `test-${crypto.randomUUID().slice(0, 8)}`;
  const member = { Http: `http://127.0.0.1:${httpPort}`, Peer: `127.0.0.1:${peerPort}` };
  const settings = { ClusterId: clusterId, NodeId: 1, DataDirectory: `${directory}/data`, Members: [{ Id: 1, ...member }] };
  await fs.writeFile(`${directory}/node.json`, JSON.stringify({ RaftQueue: { ...settings, ...member } }));

  // These variables would override the file, and could name the data directory of a real node.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^raftqueue(__|:)/i.test(name)));
  // The runtime's diagnostic pipes would remain in the temporary directory after the node is killed.
  env.DOTNET_EnableDiagnostics = "0";
  const args = ["serve", "--config", `${directory}/node.json`, "--stop-with-input"];
  const child = process.getBuiltinModule("node:child_process").spawn(executable, args, { env });
  const closed = new Promise((resolve) => child.on("close", resolve));
  const node = {
    url: member.Http,
    clusterId,
    output: "",
    error: undefined as Error | undefined,
    hasExited: false,
    stop: async () => {
      child.kill("SIGKILL");
      // If the program is a wrapper script, the node outlives it, and stops at the end of its input.
      child.stdin.destroy();
      await closed;
      await fs.rm(directory, { recursive: true, force: true });
    },
  };
  child.on("error", (error) => (node.error = error));
  child.on("close", () => (node.hasExited = true));
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (node.output += data));
  return node;
}

/** Checks the cluster's id too, because the port may have been taken by the node of a test that runs in parallel. */
async function isReady(url: string, clusterId: string): Promise<boolean> {
  const server = `${url}/`;
  const exchange = nodeExchange([server]) ?? fetchExchange(undefined);
  const get = async (path: string) => {
    const unused = { body: undefined, signal: undefined, isShared: undefined };
    const result = await exchange({ method: "GET", server, path, headers: {}, timeoutMs: 5_000, ...unused });
    return "status" in result && result.status === 200 ? result.text : undefined;
  };
  return (await get("healthz/ready")) !== undefined && (await get("v1/cluster"))?.includes(`"${clusterId}"`) === true;
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => process.getBuiltinModule("node:net").createServer());
  for (const server of servers) {
    await new Promise<void>((resolve, reject) => server.on("error", reject).listen(0, "127.0.0.1", resolve));
  }
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  for (const server of servers) await new Promise((resolve) => server.close(resolve));
  return ports;
}
