import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { packageRoot, repository } from "../setup/paths.mjs";

test("the package has the version of the program", () => {
  const [, version] = /<Version>(.*)<\/Version>/.exec(readFileSync(`${repository}/Directory.Build.props`, "utf8"));
  assert.equal(JSON.parse(readFileSync(`${packageRoot}/package.json`)).version, version);
});
