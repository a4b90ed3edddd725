// Imports of types count too.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "node:test";
import { typeScriptFilesIn } from "../setup/application.mjs";
import { packageRoot } from "../setup/paths.mjs";

const checked = new Set();

function visit(file, importers) {
  assert(!importers.includes(file), ["Import cycle:", ...importers.slice(importers.indexOf(file)), file].join("\n"));
  if (checked.has(file)) return;
  checked.add(file);
  for (const [, path] of readFileSync(file, "utf8").matchAll(/(?:from |import[ (])"(\..*?)\.js"/g))
    visit(resolve(file, "..", `${path}.ts`), [...importers, file]);
}

test("the modules have no import cycles", () => {
  const roots = typeScriptFilesIn(`${packageRoot}/src`);
  for (const file of roots) visit(resolve(file), []);
  assert(checked.size > roots.length, "No imports were found.");
});
