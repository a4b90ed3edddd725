#!/usr/bin/env bash
# In structured mode, CloudEvents for JavaScript loses an event's data if it is 0, false or "": the value is sent, but is received
# as undefined. This affects meter readings and switches, while 1, true and "a" are preserved. HTTP.toEvent skips every known
# attribute that is falsy.
# Do: wrap the value in an object, such as { value: 0 }.
# Seen with cloudevents 10.0.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund cloudevents@10.0.0
cat >events.mjs <<'PROGRAM'
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { CloudEvent, emitterFor, HTTP, httpTransport, Mode } from 'cloudevents';

const server = createServer(async (request, response) => {
  const body = await text(request.setEncoding('utf8'));
  const { data, extension } = HTTP.toEvent({ headers: request.headers, body });
  console.log(`sent ${JSON.stringify(JSON.parse(body).data)}, arrived ${JSON.stringify(data)}, extension ${extension}`);
  response.end();
});
await new Promise(listening => server.listen(0, '127.0.0.1', listening));
const emit = emitterFor(httpTransport(`http://127.0.0.1:${server.address().port}`), { mode: Mode.STRUCTURED });
for (const data of [1, 0, true, false, 'a', '']) await emit(new CloudEvent({ source: '/meter', type: 'reading', data, extension: 0 }));
server.close();
PROGRAM
node events.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
sent 1, arrived 1, extension 0
sent 0, arrived undefined, extension 0
sent true, arrived true, extension 0
sent false, arrived undefined, extension 0
sent "a", arrived "a", extension 0
sent "", arrived undefined, extension 0
EXPECTED
