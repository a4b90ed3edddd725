// Loads the package in every module format, with and without a bundler.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { build } from "esbuild";
import { startNode, uniqueName } from "./support.mjs";

writeFileSync("required.cjs", 'exports.fail = () => { throw new (require("raftqueue").PermanentError)("No."); };');
writeFileSync(
  "mixed.mjs",
  `import { JobDeadError, RaftQueue } from "raftqueue";
  import { fail } from "./required.cjs";
  const client = new RaftQueue(), stop = new AbortController(), queue = process.argv[2];
  client.work({ queues: [queue], handlers: { fail }, signal: stop.signal, logger: { warn() {}, error() {} } });
  client.enqueue(queue, { maxAttempts: 2, retry: { baseMs: 1 } })
    .then(({ id }) => client.waitForResult(id))
    .catch((error) => (console.log(error instanceof JobDeadError, error.job.attempt), stop.abort()));`,
);

async function assertOneCopy(t, file) {
  const run = startNode(t, [file, uniqueName()]);
  assert.deepEqual([await run.exited, run.output], [0, "true 1\n"]);
}

test("an imported worker recognizes a required PermanentError", (t) => assertOneCopy(t, "mixed.mjs"));

for (const [format, outfile] of Object.entries({ esm: "bundle.mjs", cjs: "bundle.cjs" })) {
  test(`a minified ${format} bundle has one copy of the package, made from its ES modules`, async (t) => {
    const options = { bundle: true, minify: true, platform: "node", metafile: true };
    const { metafile } = await build({ ...options, entryPoints: ["mixed.mjs"], format, outfile });
    const copies = Object.keys(metafile.inputs).filter((file) => file.endsWith("/errors.js"));
    assert.deepEqual(copies, ["node_modules/raftqueue/dist/esm/errors.js"]);
    await assertOneCopy(t, outfile);
  });
}

test("Jest loads the package with its default settings", async (t) => {
  const run = startNode(t, ["../node_modules/jest/bin/jest.js", "--rootDir", "jest", "--no-cache", "load"]);
  assert.equal(await run.exited, 0, run.output);
});
