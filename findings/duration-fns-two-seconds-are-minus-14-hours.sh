#!/usr/bin/env bash
# In duration-fns, toSeconds(between(start, end)) returns -50398 for the two seconds around midnight on 31 January, and 208802 on
# 28 February. A job's measured duration is wrong only if it spans the end of a month. between subtracts field by field, which
# yields "P1M-30DT-23H-59M-58S", and toSeconds assumes 30.4 days per month.
# Do: subtract the times directly: (end - start) / 1000.
# Seen with duration-fns 3.0.2 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund duration-fns@3.0.2
cat >between.mjs <<'PROGRAM'
import { apply, between, toSeconds, toString } from 'duration-fns';

for (const [day, next] of [['01-15', '01-16'], ['01-31', '02-01'], ['02-28', '03-01']]) {
  const duration = between(`2026-${day}T23:59:59Z`, `2026-${next}T00:00:01Z`);
  console.log(`${day}: ${toString(duration)}, ${toSeconds(duration)} seconds`);
}
const month = between('2026-01-31', '2026-02-28');
console.log(`31 January and ${toString(month)}: ${apply('2026-01-31', month).toISOString().slice(0, 10)}`);
PROGRAM
TZ=UTC node between.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
01-15: P1DT-23H-59M-58S, 2 seconds
01-31: P1M-30DT-23H-59M-58S, -50398 seconds
02-28: P1M-27DT-23H-59M-58S, 208802 seconds
31 January and P1M-3D: 2026-02-25
EXPECTED
