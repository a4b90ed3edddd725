#!/usr/bin/env bash
# crontzconvert moves all hours of an expression to another day if one of them crosses midnight. Monday at 2:00 and 22:00 UTC is
# Sunday at 21:00 and Monday at 17:00 in Lima, but it returns Sunday for both, so the second run is a day early. This affects
# schedules that are stored in one time zone and displayed in another. No single expression can represent both times, but no error
# is reported.
# Do: convert a separate expression for each hour.
# Seen with crontzconvert 1.1.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund crontzconvert@1.1.1
cat >convert.cjs <<'PROGRAM'
const { convert } = require('crontzconvert');

for (const expression of ['0 0 2 * * 1', '0 0 22 * * 1', '0 0 2,22 * * 1']) console.log(`${expression} -> ${convert(expression, 'UTC', 'America/Lima')}`);
PROGRAM
TZ=UTC node convert.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 0 2 * * 1 -> 0 0 21 * * 0
0 0 22 * * 1 -> 0 0 17 * * 1
0 0 2,22 * * 1 -> 0 0 17,21 * * 0
EXPECTED
