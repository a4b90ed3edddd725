#!/usr/bin/env bash
# In Denque, the queue inside many Node.js database clients, removeOne(-1) loses the first element: given a, b, c, d, it returns d
# and leaves b, c and undefined. This affects code that removes jobs from the end. The negative index is normalized to read the
# element, but not to shift the others.
# Do: call remove(-1, 1).
# Seen with denque 2.1.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund denque@2.1.0
cat >remove.cjs <<'PROGRAM'
const Denque = require('denque');

const ways = {
  'removeOne(3)': queue => queue.removeOne(3),
  'remove(-1, 1)': queue => queue.remove(-1, 1),
  'removeOne(-1)': queue => queue.removeOne(-1),
  'removeOne(-2)': queue => queue.removeOne(-2),
};
for (const [name, remove] of Object.entries(ways)) {
  const queue = new Denque(['a', 'b', 'c', 'd']);
  console.log(`${name}: removed ${remove(queue)}, left ${queue.toArray().map(String).join(' ')}`);
}
PROGRAM
node remove.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
removeOne(3): removed d, left a b c
remove(-1, 1): removed d, left a b c
removeOne(-1): removed d, left b c undefined
removeOne(-2): removed c, left b undefined d
EXPECTED
