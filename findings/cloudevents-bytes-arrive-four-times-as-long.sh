#!/usr/bin/env bash
# In structured mode, CloudEvents for JavaScript returns the five bytes "hello" as a Uint32Array, which produces twenty bytes when
# written to a file. This corrupts files sent in events. Binary mode returns a Buffer.
# Do: call Uint8Array.from(data) to recover the five bytes.
# Seen with cloudevents 10.0.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund cloudevents@10.0.0
cat >events.mjs <<'PROGRAM'
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { CloudEvent, emitterFor, HTTP, httpTransport, Mode } from 'cloudevents';

const server = createServer(async (request, response) => {
  const body = await buffer(request);
  const structured = request.headers['content-type'].startsWith('application/cloudevents');
  const { data } = HTTP.toEvent({ headers: request.headers, body: structured ? body.toString() : body });
  writeFileSync('file', data);
  const mode = structured ? 'structured' : 'binary';
  console.log(`${mode}: ${data.constructor.name}, file ${readFileSync('file', 'hex')}, bytes ${Buffer.from(Uint8Array.from(data))}`);
  response.end();
});
await new Promise(listening => server.listen(0, '127.0.0.1', listening));
for (const mode of [Mode.BINARY, Mode.STRUCTURED]) {
  const emit = emitterFor(httpTransport(`http://127.0.0.1:${server.address().port}`), { mode });
  await emit(new CloudEvent({ source: '/s', type: 't', datacontenttype: 'application/octet-stream', data: Buffer.from('hello') }));
}
server.close();
PROGRAM
node events.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
binary: Buffer, file 68656c6c6f, bytes hello
structured: Uint32Array, file 68000000650000006c0000006c0000006f000000, bytes hello
EXPECTED
