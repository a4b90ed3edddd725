#!/usr/bin/env bash
# bytes for Node.js, which parses Express's limits, parses "10MiB" as 10 bytes and "1,000" as 1. With express.json({ limit:
# '10MiB' }), every body over ten bytes is rejected with 413. The package's KB already means 1024 bytes, and it ignores unknown
# units, although "ten" returns null.
# Do: write 10MB, and omit thousands separators.
# Seen with bytes 3.1.2 and express 5.3.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund bytes@3.1.2 express@5.3.0
cat >limits.mjs <<'PROGRAM'
import { once } from 'node:events';
import bytes from 'bytes';
import express from 'express';

async function post(limit) {
  const app = express().use(express.json({ limit })).post('/', (request, response) => response.end());
  app.use((error, request, response, next) => response.status(error.status).end());
  const server = app.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const headers = { 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(`http://127.0.0.1:${server.address().port}/`, { method: 'POST', headers, body: '{"queue":"mail"}' });
  server.close();
  return response.status;
}

for (const text of ['10MB', '10MiB', '1000', '1,000', 'ten']) {
  console.log(`${text}: ${bytes.parse(text)}`);
}
for (const limit of ['10MB', '10MiB']) {
  console.log(`a body of 16 bytes with the limit ${limit}: ${await post(limit)}`);
}
PROGRAM
node limits.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
10MB: 10485760
10MiB: 10
1000: 1000
1,000: 1
ten: null
a body of 16 bytes with the limit 10MB: 200
a body of 16 bytes with the limit 10MiB: 413
EXPECTED
