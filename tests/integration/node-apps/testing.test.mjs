// Tests startNode, and runs the testing guide with both test runners. The typescript suite tests the rest of raftqueue/testing.
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "node:test";
import { RaftQueue } from "raftqueue";
import { startNode } from "raftqueue/testing";
import { compile, examplesOf, jest, succeeds, vitest } from "./guides.mjs";
import { startNode as startScript, until } from "./support.mjs";

const examples = examplesOf("typescript/testing.md");

function useTemporaryDirectory(t, name) {
  const previous = process.env.TMPDIR ?? "/tmp";
  mkdirSync((process.env.TMPDIR = resolve(name)));
  t.after(() => (process.env.TMPDIR = previous));
}

const isListening = (url) => fetch(url).then(Boolean, () => false);

test("the guide passes with Vitest", async (t) => {
  await compile(t, examples, "with-vitest", "module");
  assert.match(await succeeds(t, [vitest, "run", "--root", "with-vitest", "test.ts"]), /Tests +2 passed/);
});

test("the guide passes with Jest's default settings, and leaves no open handle", async (t) => {
  const adapted = examples.map((code) => code.replace('"vitest"', '"@jest/globals"'));
  await compile(t, adapted, "with-jest", "commonjs");
  const output = await succeeds(t, [jest, "--config={}", "--rootDir=with-jest/out", "--no-cache", "--detectOpenHandles"]);
  assert.match(output, /Tests: +2 passed/);
  assert.doesNotMatch(output, /open handle/);
});

test("nodes are independent, ignore settings in the environment, and leave nothing behind", async (t) => {
  useTemporaryDirectory(t, "stopped");
  process.env.RaftQueue__AdminToken = "the-token-of-another-cluster";
  t.after(() => delete process.env.RaftQueue__AdminToken);
  const nodes = await Promise.all([startNode(), startNode()]);
  for (const node of nodes) t.after(node.stop);
  for (const { url } of nodes) {
    assert.equal((await new RaftQueue({ servers: url }).enqueue("q", { unique: { key: "k" } })).duplicate, false);
  }
  assert.equal(readdirSync("stopped").length, 2);
  await Promise.all(nodes.map(({ stop }) => stop()));
  assert.deepEqual([readdirSync("stopped"), await isListening(nodes[0].url)], [[], false]);
});

test("a node exits if the test process is killed", async (t) => {
  useTemporaryDirectory(t, "killed");
  const run = startScript(t, ["-e", 'require("raftqueue/testing").startNode().then(({ url }) => console.log(url))']);
  const url = await until(() => run.output.trim());
  assert.ok(await isListening(url));
  run.child.kill("SIGKILL");
  await until(async () => !(await isListening(url)));
});

test("a missing or failing program is explained, and leaves nothing behind", async (t) => {
  useTemporaryDirectory(t, "failed");
  writeFileSync("failing", "#!/bin/sh\necho The disk is full. >&2; exit 1", { mode: 0o755 });
  await assert.rejects(startNode({ executable: "./missing" }), /missing cannot be started.*RAFTQUEUE_EXECUTABLE/);
  await assert.rejects(startNode({ executable: "./failing" }), /did not start[^]*The disk is full/);
  assert.deepEqual(readdirSync("failed"), []);
});
