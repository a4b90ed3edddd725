#!/usr/bin/env bash
# rfc6902 for Node.js applies the rest of a JSON Patch after a failed test: a patch for version 1 still sets the state of version
# 2. This defeats "test" as a guard against concurrent changes. According to RFC 6902, a patch with a failed operation is not
# applied at all, but applyPatch only adds an error to the list that it returns.
# Do: apply the patch to a copy, and keep the copy only if every result is null.
# Seen with rfc6902 5.4.0 and fast-json-patch 3.1.2 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund rfc6902@5.4.0 fast-json-patch@3.1.2
cat >guard.mjs <<'PROGRAM'
import fast from 'fast-json-patch';
import { applyPatch } from 'rfc6902';

const patch = [{ op: 'test', path: '/version', value: 1 }, { op: 'replace', path: '/state', value: 'cancelled' }];
for (const version of [1, 2]) {
  const job = { version, state: 'running' };
  const results = applyPatch(job, patch);
  console.log(`rfc6902: ${JSON.stringify(job)}, results ${results.map(result => result?.name ?? 'null').join(', ')}`);

  const other = { version, state: 'running' };
  try {
    fast.applyPatch(other, patch);
    console.log(`fast-json-patch: ${JSON.stringify(other)}`);
  } catch (error) {
    console.log(`fast-json-patch: ${JSON.stringify(other)}, ${error.name}`);
  }
}
PROGRAM
node guard.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
rfc6902: {"version":1,"state":"cancelled"}, results null, null
fast-json-patch: {"version":1,"state":"cancelled"}
rfc6902: {"version":2,"state":"cancelled"}, results TestError, null
fast-json-patch: {"version":2,"state":"running"}, TEST_OPERATION_FAILED
EXPECTED
