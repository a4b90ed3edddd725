// Runs the client in processes of its own. run.sh has saved and compiled the guide's examples in this directory.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { describe, test } from "node:test";
import { client, jobWhere, startNode, startProxy, uniqueName, until } from "../support.mjs";

const startScript = (t, script, env) =>
  startNode(t, ["--input-type=module", "-e", `import { RaftQueue } from "raftqueue"; ${script}`], env);

async function assertExits(run, output) {
  assert.deepEqual([await run.exited, run.output], [0, output]);
}

describe("a process", { concurrency: true }, () => {
  test("runs the guide's first job in JavaScript", async (t) => {
    const worker = startNode(t, ["worker.js"]);
    await assertExits(startNode(t, ["greet.js"]), "Hello, Ada!\n");
    worker.child.kill("SIGINT");
    assert.equal(await worker.exited, 0);
  });

  test("runs the guide's first job in TypeScript", async (t) => {
    const worker = startNode(t, ["images.js"]);
    await until(() => worker.output.includes("Resizing cat.png to 320 pixels"));
    worker.child.kill("SIGTERM");
    assert.equal(await worker.exited, 0);
  });

  test("trusts a private certificate authority only as the guide describes", async (t) => {
    const tls = { cert: readFileSync("ca.pem"), key: readFileSync("key.pem") };
    const node = createServer(tls, (_, response) => response.end('{"id":"7"}'));
    await once(node.listen(0, "127.0.0.1"), "listening");
    t.after(() => node.close());
    const script = `const { client } = await import("./private-ca.js");
      for (const each of [client, new RaftQueue({ retryForMs: 0 })])
        console.log(await each.enqueue("q", {}).then((job) => job.id, (e) => e.name));`;
    const env = { RAFTQUEUE_SERVER: `https://127.0.0.1:${node.address().port}` };
    await assertExits(startScript(t, script, env), "7\nRequestFailedError\n");
    await assertExits(startScript(t, script, { ...env, NODE_EXTRA_CA_CERTS: "ca.pem" }), "7\n7\n");
  });

  test("is not kept alive by an idle connection", async (t) => {
    const script = `await new RaftQueue().getJob("none");
      setImmediate(() => console.log(process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name))));`;
    await assertExits(startScript(t, script), "[]\n");
  });

  for (const [runtime, setUp] of [
    ["has only web APIs", "globalThis.process = undefined"],
    ["emulates Node.js", `Object.defineProperty(globalThis, "navigator", { value: { userAgent: "Bun/1.2" } })`],
  ]) {
    test(`uses the global fetch in a runtime that ${runtime}`, async (t) => {
      const script = `globalThis.fetch = async () => ({ status: 200, text: async () => '{"id":"7"}' }); ${setUp};
        console.log((await new RaftQueue({ servers: "http://127.0.0.1:2" }).enqueue("q", {})).id);`;
      await assertExits(startScript(t, script), "7\n");
    });
  }

  test("finishes running jobs after one signal, releases them after a second, and exits", async (t) => {
    const queue = uniqueName();
    const [quick, slow] = await client.enqueueMany(queue, [{ type: "quick" }, { type: "slow" }]);
    const script = `import { once } from "node:events"; import { setTimeout } from "node:timers/promises";
      const terminated = once(process, "SIGTERM");
      const quick = () => (console.log("started"), terminated.then(() => {}));
      const slow = ({ signal }) =>
        (console.log("started"), setTimeout(1e9, null, { signal }).finally(() => console.log("aborted")));
      process.on("SIGTERM", () => {});
      await new RaftQueue().work({ queues: ["${queue}"], gracePeriodMs: 1e9, handlers: { quick, slow } });`;
    const worker = startScript(t, script);
    await until(() => worker.output === "started\nstarted\n");
    worker.child.kill("SIGTERM");
    await jobWhere(quick.id, ({ state }) => state === "succeeded");
    assert.equal((await client.getJob(slow.id)).state, "leased");
    // A signal that closely follows the first is ignored, so the second is repeated until it has had its effect.
    await until(() => worker.output.includes("aborted") || void worker.child.kill("SIGTERM"));
    assert.equal(await worker.exited, 0);
    const { state, attempt } = await client.getJob(slow.id);
    assert.deepEqual([state, attempt], ["ready", 0]);
  });

  test("keeps the grace period if npm forwards a Ctrl-C that the process has also received", async (t) => {
    const queue = uniqueName();
    await client.enqueue(queue, {});
    const script = `const run = ({ signal }) => (process.emit("SIGINT"), process.emit("SIGINT"), console.log(signal.aborted));
      await new RaftQueue().work({ queues: ["${queue}"], logger: { warn() {} }, handlers: { run } });`;
    await assertExits(startScript(t, script), "false\n");
  });

  test("runs a worker for each of many queues without warnings, and stops all with one signal", async (t) => {
    const script = `const client = new RaftQueue(), options = { logger: { warn() {} }, handlers: { run() {} } };
      const workers = Array.from({ length: 11 }, (_, i) => client.work({ ...options, queues: ["idle-" + i] }));
      process.kill(process.pid, "SIGTERM");
      await Promise.all(workers);
      console.log(process.listenerCount("SIGTERM"));`;
    await assertExits(startScript(t, script), "0\n");
  });

  test("exits without warnings after many calls to a frozen node were aborted", async (t) => {
    const frozen = await startProxy(t, () => new Promise(() => {}));
    const script = `const controller = new AbortController(), { signal } = controller;
      process.once("SIGTERM", () => controller.abort());
      const client = new RaftQueue({ requestTimeoutMs: 1e9 });
      const calls = Array.from({ length: 20 }, () => client.enqueue("q", {}, { signal }));
      await Promise.allSettled([...calls, client.waitForResult("1", { timeoutMs: 1e9, signal })]);`;
    const run = startScript(t, script, { RAFTQUEUE_SERVER: frozen.url });
    await until(() => frozen.requests.length === 2);
    run.child.kill("SIGTERM");
    await assertExits(run, "");
  });

  test("reads a list of servers and a token file from the environment", async (t) => {
    writeFileSync("token", `${process.env.RAFTQUEUE_TOKEN}\n`);
    const servers = `http://127.0.0.1:2, ${process.env.RAFTQUEUE_SERVER}/`;
    const env = { RAFTQUEUE_SERVER: servers, RAFTQUEUE_TOKEN: "", RAFTQUEUE_TOKEN_FILE: "token" };
    await assertExits(
      startScript(t, `console.log((await new RaftQueue().enqueue("${uniqueName()}", {})).state)`, env),
      "ready\n",
    );
  });
});

test("the package imports nothing but its own files, except for the API that raftqueue/otel needs", () => {
  const dist = "node_modules/raftqueue/dist/esm";
  const files = readdirSync(dist, { recursive: true }).filter((file) => file.endsWith(".js"));
  const importsOf = (file) => [...readFileSync(`${dist}/${file}`, "utf8").matchAll(/(?:from|import) ?\(?"(.+?)"/g)];
  const imports = files.flatMap((file) => importsOf(file).map(([, specifier]) => [file, specifier]));
  const foreign = imports.filter(([, specifier]) => !/^\.\.?\//.test(specifier) || specifier.endsWith("/otel.js"));
  assert.deepEqual(foreign, [["otel.js", "@opentelemetry/api"]]);
});

test("the client enqueues in an edge runtime, whose Node.js functions throw", async (t) => {
  const code = `globalThis.EdgeRuntime = "edge-runtime";
    globalThis.fetch = async () => ({ status: 201, text: async () => '{"id":"1"}' });
    globalThis.setImmediate = process.getBuiltinModule = () => { throw new Error("Not supported."); };
    const { RaftQueue } = await import("raftqueue");
    await new RaftQueue().enqueue("q", {});`;
  const run = startNode(t, ["--input-type=module", "-e", code]);
  assert.equal(await run.exited, 0, run.output);
});
