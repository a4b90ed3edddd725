// Starts a node and runs the tests with `node --test`. Their working directory is a temporary application that uses the package.
//
// Usage: npm test [-- [--OPTION=VALUE…] FILE…]. The options are those of `node --test`, and the default is every *.test.mjs file.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createApplication } from "./setup/application.mjs";
import { startServer } from "./setup/server.mjs";

const args = process.argv.slice(2);
const options = args.filter((arg) => arg.startsWith("-"));
const named = args.filter((arg) => !arg.startsWith("-"));
const all = readdirSync(import.meta.dirname, { recursive: true }).filter((file) => file.endsWith(".test.mjs"));
const files = named.length > 0 ? named.map((file) => resolve(file)) : all.map((file) => join(import.meta.dirname, file));

const cwd = mkdtempSync(join(tmpdir(), "raftqueue-"));
let server;
try {
  server = await startServer(cwd);
  createApplication(cwd);
  const env = { ...process.env, RAFTQUEUE_SERVER: server.url, RAFTQUEUE_TOKEN: server.token, RAFTQUEUE_TOKEN_FILE: undefined };
  // The timeout also ends a file whose tests have passed, but whose process a timer or a socket keeps alive.
  const defaults = ["--test", "--test-concurrency=4", "--test-timeout=240000", "--test-reporter=spec"];
  const tests = spawn(process.execPath, [...defaults, ...options, ...files], { cwd, env, stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => tests.kill(signal));
  const [code] = await once(tests, "close");
  process.exitCode = code ?? 1;
} finally {
  await server?.stop();
  rmSync(cwd, { recursive: true });
}
