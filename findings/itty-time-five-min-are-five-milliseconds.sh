#!/usr/bin/env bash
# itty-time silently parses "5 min" as 5 ms, and "2 hrs" as 2 ms, so a token meant to last two hours expires before it arrives.
# This affects durations from settings, with or without itty-router. Only unabbreviated units are recognized, and any other word
# means milliseconds.
# Do: write "5 minutes", and reject a result that equals the input's number.
# Seen with itty-time 2.0.2 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund itty-time@2.0.2
cat >times.mjs <<'PROGRAM'
import { datePlus, ms } from 'itty-time';

for (const text of ['5 minutes', '5 min', '2 hours', '2 hrs']) {
  console.log(`${text}: ${ms(text)} ms, expires at ${datePlus(text, new Date('2026-01-01T00:00Z')).toISOString().slice(11)}`);
}
PROGRAM
node times.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
5 minutes: 300000 ms, expires at 00:05:00.000Z
5 min: 5 ms, expires at 00:00:00.005Z
2 hours: 7200000 ms, expires at 02:00:00.000Z
2 hrs: 2 ms, expires at 00:00:00.002Z
EXPECTED
