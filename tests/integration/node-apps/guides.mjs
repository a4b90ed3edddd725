// Runs the examples of the guides, and the programs that the tests need. run.sh sets REPOSITORY.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { startNode } from "./support.mjs";

const modules = `${import.meta.dirname}/../node_modules`;
export const jest = `${modules}/jest/bin/jest.js`;
export const tsc = `${modules}/typescript/bin/tsc`;
export const vitest = `${modules}/vitest/vitest.mjs`;

/** Runs Node.js, checks that it succeeds, and returns its output. */
export async function succeeds(t, args) {
  const run = startNode(t, args, { NO_COLOR: "1" });
  assert.equal(await run.exited, 0, run.output);
  return run.output;
}

export function examplesOf(guide) {
  const text = readFileSync(`${process.env.REPOSITORY}/docs/guides/${guide}`, "utf8");
  return [...text.matchAll(/^```ts\n([^]*?)^```/gm)].map(([, code]) => code);
}

/** Saves examples that begin with the comment "// NAME.ts", and compiles them into `directory`/out for the given package type. */
export async function compile(t, examples, directory, type) {
  mkdirSync(directory);
  const compilerOptions = { strict: true, module: "nodenext", types: ["node"], outDir: "out", skipLibCheck: true };
  writeFileSync(`${directory}/package.json`, JSON.stringify({ type }));
  writeFileSync(`${directory}/tsconfig.json`, JSON.stringify({ compilerOptions }));
  for (const code of examples) writeFileSync(`${directory}/${/^\/\/ (\S+\.ts)\n/.exec(code)[1]}`, code);
  await succeeds(t, [tsc, "--project", directory]);
}
