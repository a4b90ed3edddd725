#!/usr/bin/env bash
# jsondiffpatch deletes an object whose member "_t" has changed, when patch applies the delta that diff produced. This affects
# documents from MongoDB's .NET driver, which stores the type in that member. In a delta, "_t" marks an array, and the object's
# member is mistaken for that marker.
# Do: rename the member before diff, and restore its name after patch.
# Seen with jsondiffpatch 0.7.7 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund jsondiffpatch@0.7.7
cat >types.mjs <<'PROGRAM'
import { diff, patch } from 'jsondiffpatch';

for (const name of ['type', '_t']) {
  const before = { id: 1, message: { [name]: 'Mail', to: 'anna' } };
  const after = { id: 1, message: { [name]: 'Letter', to: 'anna' } };
  const difference = diff(before, after);
  console.log(`${JSON.stringify(difference)}: ${JSON.stringify(patch(before, difference))}`);
}
PROGRAM
node types.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{"message":{"type":["Mail","Letter"]}}: {"id":1,"message":{"type":"Letter","to":"anna"}}
{"message":{"_t":["Mail","Letter"]}}: {"id":1}
EXPECTED
