#!/usr/bin/env bash
# @datasert/cronjs-matcher omits Sunday from ranges that end with it: `0 8 * * 1-7` and MON-SUN skip Sundays, and `6-7` matches
# only Saturday. On their own, both 7 and 0 match Sunday. This affects daily jobs whose range starts on Monday, and a missing
# Sunday run is easy to overlook.
# Do: start the range on Sunday (`0-6`), or list the days (`6,0`).
# Seen with @datasert/cronjs-matcher 1.4.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund @datasert/cronjs-matcher@1.4.0 @datasert/cronjs-parser@1.4.0
cat >week.cjs <<'PROGRAM'
const { getFutureMatches } = require('@datasert/cronjs-matcher');

for (const days of ['7', '0-6', '1-7', 'MON-SUN', '6-7', '6,0']) {
  const times = getFutureMatches(`0 8 * * ${days}`, { startAt: '2026-01-04T12:00:00Z', endAt: '2026-01-11T12:00:00Z', matchCount: 7, timezone: 'UTC' });
  console.log(`${days}: ${times.map((time) => new Date(time).toUTCString().slice(0, 3)).join(' ')}`);
}
PROGRAM
node week.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
7: Sun
0-6: Mon Tue Wed Thu Fri Sat Sun
1-7: Mon Tue Wed Thu Fri Sat
MON-SUN: Mon Tue Wed Thu Fri Sat
6-7: Sat
6,0: Sat Sun
EXPECTED
