#!/usr/bin/env bash
# After the ids 1 and 2, the npm package eventsource reconnects with "Last-Event-ID: 1" if event 2 has no data. A server that uses
# such events as checkpoints receives an old position and scans again. According to the standard, the event is not dispatched but
# its id is recorded, as in Node's own EventSource from undici.
# Do: upgrade to 5.1.1 or later, which sends 2, or give each event with an id some data.
# Seen with eventsource 4.1.1 and undici 7.16.0 on Node.js 20; 5.0.0 and 5.1.0 are also affected.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund eventsource@4.1.1 undici@7.16.0
cat >stream.mjs <<'PROGRAM'
import { createServer } from 'node:http';
import { EventSource as FromPackage } from 'eventsource';
import { EventSource as FromUndici } from 'undici';

async function idSentAfter(Source, stream) {
  const server = createServer();
  await new Promise(listening => server.listen(0, '127.0.0.1', listening));
  const second = new Promise(come => {
    server.once('request', (_, response) => {
      response.writeHead(200, { 'Content-Type': 'text/event-stream' }).end(stream);
      server.once('request', come);
    });
  });
  const source = new Source(`http://127.0.0.1:${server.address().port}`);
  const request = await second;
  source.close();
  server.closeAllConnections();
  server.close();
  return request.headers['last-event-id'];
}

for (const [name, Source] of [['eventsource', FromPackage], ['undici', FromUndici]]) {
  const withData = await idSentAfter(Source, 'retry: 100\nid: 1\ndata: a\n\nid: 2\ndata: b\n\n');
  const without = await idSentAfter(Source, 'retry: 100\nid: 1\ndata: a\n\nid: 2\n\n');
  console.log(`${name}: with data ${withData}, without ${without}`);
}
PROGRAM
node --no-warnings stream.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
eventsource: with data 2, without 1
undici: with data 2, without 2
EXPECTED
