import { copyFileSync } from "node:fs";
import { test } from "node:test";
import { run, tsc, typeScriptFilesIn } from "../setup/application.mjs";
import { repository } from "../setup/paths.mjs";

test("the examples compile, and wrong payloads do not", () => {
  tsc(["--noEmit", ...typeScriptFilesIn("."), ...typeScriptFilesIn(import.meta.dirname)]);
});

test("the import sample has no type errors", () => {
  copyFileSync(`${repository}/samples/import/typescript/worker.mjs`, "sample.mjs");
  tsc(["--noEmit", "--checkJs", "sample.mjs"]);
});

test("the types have every field of the OpenAPI document", () => {
  run(process.execPath, [`${import.meta.dirname}/openapi-types.mjs`, `${repository}/src/RaftQueue.Server/OpenApi/v1.json`]);
  tsc(["--noEmit", "openapi.ts"]);
});
