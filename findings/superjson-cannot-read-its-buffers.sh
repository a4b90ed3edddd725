#!/usr/bin/env bash
# SuperJSON's stringify accepts a Buffer, alone or nested in a payload, but parse then fails with
# "Trying to deserialize unknown typed array". The error appears only when the payload is read, because the output names the class
# "Buffer", which the parser does not recognize. An ArrayBuffer is deserialized as {}.
# Do: pass Uint8Array.from(buffer).
# Seen with superjson 2.2.7 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund superjson@2.2.7
cat >bytes.mjs <<'PROGRAM'
import { inspect } from 'node:util';
import superjson from 'superjson';

for (const file of [Uint8Array.of(104, 105), Buffer.from('hi'), Uint8Array.of(104, 105).buffer]) {
  const text = superjson.stringify({ file });
  let read;
  try {
    read = inspect(superjson.parse(text));
  } catch (error) {
    read = error.message;
  }
  console.log(`${file.constructor.name} ${text}: ${read}`);
}
PROGRAM
node bytes.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Uint8Array {"json":{"file":[104,105]},"meta":{"values":{"file":[["typed-array","Uint8Array"]]},"v":1}}: { file: Uint8Array(2) [ 104, 105 ] }
Buffer {"json":{"file":[104,105]},"meta":{"values":{"file":[["typed-array","Buffer"]]},"v":1}}: Trying to deserialize unknown typed array
ArrayBuffer {"json":{"file":{}}}: { file: {} }
EXPECTED
