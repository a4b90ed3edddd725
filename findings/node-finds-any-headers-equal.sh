#!/usr/bin/env bash
# In Node.js, assert.deepStrictEqual considers any two Headers equal, as well as any two URLSearchParams, and Blobs of the same
# length. Such assertions about a request cannot fail. These classes store their contents in private fields, and only enumerable
# properties are compared.
# Do: compare [...headers].
# Seen with Node.js 20.20; 26.15 is also affected.
# Needs node; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >equal.mjs <<'PROGRAM'
import { deepStrictEqual } from 'node:assert';

const pairs = {
  Map: [new Map([['a', 1]]), new Map([['b', 2]])],
  URL: [new URL('http://localhost/?a=1'), new URL('http://localhost/?b=2')],
  Headers: [new Headers({ a: '1' }), new Headers({ b: '2' })],
  URLSearchParams: [new URLSearchParams('a=1'), new URLSearchParams('b=2')],
  'Blob, same length': [new Blob(['yes']), new Blob(['no!'])],
  'Blob, other length': [new Blob(['yes']), new Blob(['no'])],
  'Headers, spread': [[...new Headers({ a: '1' })], [...new Headers({ b: '2' })]],
};
for (const [name, [one, other]] of Object.entries(pairs)) {
  let seen = 'equal';
  try {
    deepStrictEqual(one, other);
  } catch {
    seen = 'not equal';
  }
  console.log(`${name}: ${seen}`);
}
PROGRAM
node --no-warnings equal.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
Map: not equal
URL: not equal
Headers: equal
URLSearchParams: equal
Blob, same length: equal
Blob, other length: not equal
Headers, spread: not equal
EXPECTED
