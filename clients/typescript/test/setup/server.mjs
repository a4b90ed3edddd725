// The node that the tests share. Unlike a node of raftqueue/testing, it has two shards and requires a token.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { repository } from "./paths.mjs";

const START_TIMEOUT_MS = 120_000;
const ADVICE = "Install the .NET 11 SDK, or set RAFTQUEUE_PUBLISHED to a directory that contains the raftqueue program.";
const token = "admin-token-of-the-typescript-suite";

function findOrBuild() {
  const directory = process.env.RAFTQUEUE_PUBLISHED || build();
  if (!existsSync(`${directory}/raftqueue`)) throw new Error(`${directory} does not contain the raftqueue program.`);
  return `${directory}/raftqueue`;
}

function build() {
  console.error("Building the server...");
  const args = ["build", "src/RaftQueue", "-c", "Release", "-t:Build", "-getProperty:TargetDir,NetCoreRoot"];
  const env = { ...process.env, DOTNET_NOLOGO: "1" };
  const { error, status, stdout } = spawnSync("dotnet", args, { cwd: repository, env, stdio: ["ignore", "pipe", "inherit"] });
  if (error) throw new Error(`The tests need a server, but dotnet cannot be started (${error.code}). ${ADVICE}`);
  if (status !== 0) throw new Error(`The server could not be built. ${ADVICE}`);
  const { TargetDir, NetCoreRoot } = JSON.parse(stdout).Properties;
  process.env.DOTNET_ROOT = NetCoreRoot; // The program does not search the PATH for its runtime.
  return TargetDir;
}

async function freePorts() {
  const servers = [createServer(), createServer()];
  for (const server of servers) await once(server.listen(0, "127.0.0.1"), "listening");
  const ports = servers.map((server) => server.address().port);
  for (const server of servers) await once(server.close(), "close");
  return ports;
}

const isReady = (url) =>
  fetch(`${url}/healthz/ready`).then(
    ({ ok }) => ok,
    () => false,
  );

/** Starts a node with its files in `directory`. It runs until `stop` is called or this process exits. */
export async function startServer(directory) {
  const program = findOrBuild();
  const [port, peerPort] = await freePorts();
  const member = { Http: `http://127.0.0.1:${port}`, Peer: `127.0.0.1:${peerPort}` };
  const settings = { ClusterId: "test", NodeId: 1, DataDirectory: `${directory}/data`, Shards: 2, AdminToken: token, ...member };
  writeFileSync(`${directory}/node.json`, JSON.stringify({ RaftQueue: { ...settings, Members: [{ Id: 1, ...member }] } }));

  // These variables would override the file, and could name the data directory of a real node.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^raftqueue/i.test(name)));
  const log = openSync(`${directory}/node.log`, "w");
  const args = ["serve", "--config", `${directory}/node.json`, "--stop-with-input"];
  const node = spawn(program, args, { env, stdio: ["pipe", log, log] });
  const closed = once(node, "close");

  for (const deadline = Date.now() + START_TIMEOUT_MS; !(await isReady(member.Http)); await sleep(50)) {
    if (node.exitCode !== null || node.signalCode !== null || Date.now() > deadline) {
      node.kill("SIGKILL");
      throw new Error(`The node did not start. Its output:\n${readFileSync(`${directory}/node.log`)}`);
    }
  }
  return { url: member.Http, token, stop: () => (node.stdin.destroy(), closed) };
}
