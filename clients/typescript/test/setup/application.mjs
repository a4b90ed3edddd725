import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { packageRoot, repository } from "./paths.mjs";

const guides = ["typescript", "typescript/middleware", "dead-jobs"];
const pages = ["docs/README.md", ...guides.map((guide) => `docs/guides/${guide}.md`), "clients/typescript/README.md"];

/** Runs a program, and throws an error with its output if it fails. */
export function run(program, args, cwd) {
  const { error, status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (error) throw new Error(`The tests need ${program}, which cannot be started.`, { cause: error });
  assert.equal(status, 0, stdout + stderr);
}

export const tsc = (args, cwd) => run("tsc", ["--strict", "--module", "nodenext", "--types", "node", ...args], cwd);

export const typeScriptFilesIn = (directory) =>
  readdirSync(directory)
    .filter((name) => name.endsWith(".ts"))
    .map((name) => `${directory}/${name}`);

/** Fills a directory with the package, the compiled examples of its documentation, and a certificate (ca.pem and key.pem). */
export function createApplication(directory) {
  writeFileSync(`${directory}/package.json`, '{ "type": "module" }');
  mkdirSync(`${directory}/node_modules`);
  symlinkSync(packageRoot, `${directory}/node_modules/raftqueue`);
  for (const name of ["@types", "undici"])
    symlinkSync(`${packageRoot}/node_modules/${name}`, `${directory}/node_modules/${name}`);

  const key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem";
  run("openssl", `req -x509 ${key} -subj /CN=test -addext subjectAltName=IP:127.0.0.1 -out ca.pem`.split(" "), directory);

  const paths = pages.map((page) => `${repository}/${page}`);
  run(process.execPath, [`${import.meta.dirname}/extract-examples.mjs`, ...paths], directory);
  // A type error fails only types.test.mjs.
  tsc(["--noCheck", ...typeScriptFilesIn(directory)], directory);
}
