// Builds the package. Node.js loads the CommonJS files for both `import` and `require`, and bundlers load the ES modules for
// both, so an application never has two copies of a class, between which `instanceof` would fail.
//
// Usage: npm run build [-- DIRECTORY]. The default directory is dist.
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";

const dist = resolve(process.argv[2] ?? "dist");

function tsc(options) {
  const { status } = spawnSync(`tsc --moduleResolution bundler ${options}`, { shell: true, stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}

tsc(`--outDir "${dist}" --module commonjs --verbatimModuleSyntax false`);
tsc(`--outDir "${dist}/esm" --module es2022 --declaration false`);
writeFileSync(`${dist}/package.json`, '{ "type": "commonjs" }\n');
writeFileSync(`${dist}/esm/package.json`, '{ "type": "module", "sideEffects": false }\n');
