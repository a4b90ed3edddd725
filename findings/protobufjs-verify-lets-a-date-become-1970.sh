#!/usr/bin/env bash
# protobufjs encodes a Date for a google.protobuf.Timestamp as 1 January 1970, and verify, the documented way to validate an
# object, reports no error. This affects times passed to fromObject. A Date has no "seconds" member, so it becomes an empty
# Timestamp.
# Do: pass { seconds, nanos }.
# Seen with protobufjs 8.8.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund protobufjs@8.8.1
cat >job.mjs <<'PROGRAM'
import protobuf from 'protobufjs';

const { root } = protobuf.parse('syntax = "proto3"; message Job { google.protobuf.Timestamp due = 1; }');
root.addJSON(protobuf.common.get('google/protobuf/timestamp.proto').nested);
const Job = root.lookupType('Job');

const due = new Date('2026-03-01T09:30:00Z');
for (const job of [{ due }, { due: { seconds: due / 1000 } }]) {
  const arrived = Job.decode(Job.encode(Job.fromObject(job)).finish());
  const text = JSON.stringify(Job.toObject(arrived, { longs: Number, defaults: false }));
  console.log(`${JSON.stringify(job)}: verify ${Job.verify(job)}, arrives as ${text}`);
}
PROGRAM
node job.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{"due":"2026-03-01T09:30:00.000Z"}: verify null, arrives as {"due":{}}
{"due":{"seconds":1772357400}}: verify null, arrives as {"due":{"seconds":1772357400}}
EXPECTED
