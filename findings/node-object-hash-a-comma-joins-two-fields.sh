#!/usr/bin/env bash
# By default, node-object-hash returns the same hash for ["blue", "red"] and ["blue,red"]. Objects collide too if a comma and a
# colon in a string look like the next field. If the hash is a job's unique key, a different job counts as a duplicate. The
# default `coerce` option hashes strings without quotes. The manual mentions that numbers equal strings, but not these collisions.
# Do: use hasher({ coerce: false }).
# Seen with node-object-hash 3.1.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund node-object-hash@3.1.1
cat >keys.cjs <<'PROGRAM'
const { hasher } = require('node-object-hash');

const pairs = [
  [{ colours: ['blue', 'red'] }, { colours: ['blue,red'] }],
  [{ note: 'call', to: 'Ann' }, { note: 'call,to:Ann' }],
];
for (const options of [{}, { coerce: false }]) {
  const { hash } = hasher(options);
  for (const [one, other] of pairs) {
    console.log(`${JSON.stringify(options)} ${JSON.stringify(one)} ${hash(one) === hash(other) ? 'is' : 'is not'} ${JSON.stringify(other)}`);
  }
}
PROGRAM
node keys.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{} {"colours":["blue","red"]} is {"colours":["blue,red"]}
{} {"note":"call","to":"Ann"} is {"note":"call,to:Ann"}
{"coerce":false} {"colours":["blue","red"]} is not {"colours":["blue,red"]}
{"coerce":false} {"note":"call","to":"Ann"} is not {"note":"call,to:Ann"}
EXPECTED
