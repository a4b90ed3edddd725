import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gate, jobsIn, server, startProxy, startWorker, uniqueName } from "./support.mjs";

const numbers = [...Array(20).keys()];

/** Serves site.mjs, and returns a function that calls one of its actions in a new request. */
async function serve(t, compatibility, servers = [server]) {
  const cwd = mkdtempSync(`${import.meta.dirname}/site-`);
  cpSync(`${import.meta.dirname}/node_modules/raftqueue/dist/esm`, cwd, { recursive: true });
  cpSync(`${import.meta.dirname}/site.mjs`, `${cwd}/site.mjs`);
  // With this timeout, only a probe can move a request to another server.
  writeFileSync(`${cwd}/options.json`, JSON.stringify({ servers, token: process.env.RAFTQUEUE_TOKEN, requestTimeoutMs: 1e7 }));
  const files = ["site.mjs", ...readdirSync(cwd, { recursive: true }).filter((name) => name.endsWith(".js"))];
  const modules = files.map((name) => `(name = "${name}", esModule = embed "${name}")`);
  writeFileSync(
    `${cwd}/config.capnp`,
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "site", worker = (modules = [${modules}, (name = "options.json", json = embed "options.json")], ${compatibility})),
        (name = "internet", network = (allow = ["local"]))],
      sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "site")]);`,
  );
  const child = spawn("workerd", ["serve", "config.capnp", "--control-fd=1"], { cwd, stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  const { port } = JSON.parse(await once(child.stdout, "data"));
  return async (...call) => {
    const request = { method: "POST", body: JSON.stringify(call), signal: AbortSignal.timeout(60_000) };
    const response = await fetch(`http://127.0.0.1:${port}`, request);
    assert.equal(response.status, 200);
    return response.json();
  };
}

for (const compatibility of [
  'compatibilityDate = "2024-01-01"',
  'compatibilityDate = "2026-01-01", compatibilityFlags = ["nodejs_compat"]',
  'compatibilityDate = "2026-12-01"',
]) {
  describe(compatibility, { concurrency: true }, () => {
    test("consecutive requests enqueue their jobs", async (t) => {
      const [call, queue] = [await serve(t, compatibility), uniqueName()];
      for (const number of numbers) await call("enqueue", queue, number);
      assert.equal((await jobsIn(queue)).length, numbers.length);
    });

    test("concurrent requests get their own results", async (t) => {
      const [call, queue] = [await serve(t, compatibility), uniqueName()];
      startWorker(t, { queues: [queue], handlers: { run: (job) => job.payload + 1 } });
      const expected = numbers.map((number) => [number, number + 1]);
      assert.deepEqual(await Promise.all(numbers.map((number) => call("roundTrip", queue, number))), expected);
    });

    test("overlapping requests leave a frozen server, and later ones return to it", async (t) => {
      let frozen;
      const freezeIfFirst = (index) => () => ((frozen ??= index) === index ? gate().opened : undefined);
      const servers = [(await startProxy(t, freezeIfFirst(0))).url, (await startProxy(t, freezeIfFirst(1))).url];
      const [call, queue] = [await serve(t, compatibility, servers), uniqueName()];
      const jobs = await Promise.all(numbers.map((number) => sleep(number * 100).then(() => call("enqueue", queue, number))));
      for (const job of jobs) assert.equal(job.state ?? job, "ready");
      frozen = 1 - frozen; // A probe that ended with its request must not count as pending.
      await call("enqueue", queue, 0);
      assert.equal((await jobsIn(queue)).length, numbers.length + 1);
    });

    test("a worker is rejected", async (t) => {
      const call = await serve(t, compatibility);
      assert.match(`${await call("work", uniqueName())}`, /cannot run in workerd/);
    });
  });
}
