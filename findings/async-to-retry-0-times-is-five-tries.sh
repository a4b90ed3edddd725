#!/usr/bin/env bash
# async for Node.js calls a failing function five times with retry(0, charge) or {times: 0}, but once with retry(1, charge). A
# setting meant to disable retries therefore repeats work that must run only once. 0 is treated as unset, and the default is 5.
# Do: pass 1 for a single call, because the number includes the first call.
# Seen with async 3.2.6 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund async@3.2.6
cat >charge.mjs <<'PROGRAM'
import async from 'async';

for (const options of [2, 1, 0, { times: 1 }, { times: 0 }]) {
  let calls = 0;
  const charge = async () => {
    calls++;
    throw new Error('no answer');
  };
  await async.retry(options, charge).catch(() => { });
  console.log(`${JSON.stringify(options)}: ${calls} calls`);
}
PROGRAM
node charge.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
2: 2 calls
1: 1 calls
0: 5 calls
{"times":1}: 1 calls
{"times":0}: 5 calls
EXPECTED
