// Fails if the given TypeScript files, or those that they import, have an import cycle. Imports of types count too.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";

const checked = new Set();

function visit(file, importers) {
  assert(!importers.includes(file), ["Import cycle:", ...importers.slice(importers.indexOf(file)), file].join("\n"));
  if (checked.has(file)) return;
  checked.add(file);
  for (const [, path] of readFileSync(file, "utf8").matchAll(/(?:from |import[ (])"(\..*?)\.js"/g))
    visit(resolve(file, "..", `${path}.ts`), [...importers, file]);
}

const roots = process.argv.slice(2);
for (const file of roots) visit(resolve(file), []);
assert(checked.size > roots.length, "No imports were found.");
