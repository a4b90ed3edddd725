// Saves the JavaScript and TypeScript examples of Markdown files in the current directory. An example that begins with the
// comment "// NAME.ts" or "// NAME.js" gets that name. One that imports nothing gets the imports that the guide's text promises.
//
// Usage: node extract-examples.mjs FILE…
import { readFileSync, writeFileSync } from "node:fs";
import exported from "raftqueue";

const imports = `import { ${Object.keys(exported)}, type Handler } from "raftqueue";
import { client, type Jobs } from "./jobs.js";\n`;
let count = 0;
for (const file of process.argv.slice(2)) {
  for (const [, extension, code] of readFileSync(file, "utf8").matchAll(/^```([jt]s)\n([^]*?)^```/gm)) {
    const name = /^\/\/ ([\w-]+\.[jt]s)\n/.exec(code)?.[1] ?? `example-${++count}.${extension}`;
    writeFileSync(name, /^import /m.test(code) ? code : imports + code);
  }
}
