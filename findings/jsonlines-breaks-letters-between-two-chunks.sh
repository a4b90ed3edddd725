#!/usr/bin/env bash
# jsonlines for Node.js corrupts some of 100,000 orders from Zürich to "Z??rich", where each question mark is a replacement
# character. Only files over 64 KiB are affected, so small tests pass. Each chunk of that size is decoded separately, which
# destroys a multibyte character that spans two chunks.
# Do: call setEncoding('utf8') on the file, or use ndjson.
# Seen with jsonlines 0.1.1 and ndjson 2.0.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund jsonlines@0.1.1 ndjson@2.0.0
cat >orders.mjs <<'PROGRAM'
import { createReadStream, writeFileSync } from 'node:fs';
import jsonlines from 'jsonlines';
import ndjson from 'ndjson';

async function countCities(name, file, parser) {
  const cities = {};
  for await (const order of file.pipe(parser)) {
    cities[order.city] = (cities[order.city] ?? 0) + 1;
  }
  console.log(`${name}: ${JSON.stringify(cities)}`);
}

writeFileSync('orders', Array.from({ length: 100_000 }, (_, id) => `{"id":${id},"city":"Zürich"}\n`).join(''));
await countCities('ndjson', createReadStream('orders'), ndjson.parse());
await countCities('jsonlines', createReadStream('orders'), jsonlines.parse());
await countCities('jsonlines, file with setEncoding', createReadStream('orders').setEncoding('utf8'), jsonlines.parse());
PROGRAM
node orders.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
ndjson: {"Zürich":100000}
jsonlines: {"Zürich":99996,"Z��rich":4}
jsonlines, file with setEncoding: {"Zürich":100000}
EXPECTED
