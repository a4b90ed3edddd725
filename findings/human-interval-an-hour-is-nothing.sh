#!/usr/bin/env bash
# human-interval, which parses "every 3 minutes" for Agenda and Bree, parses "an hour" as 0 ms, "one and a half hours" as one
# hour, and "1,000 seconds" as one second. Unlike "soon" and "90 min", these do not return NaN, so the error goes unnoticed. The
# parser uses the part of a number that it recognizes, or else 0.
# Do: write digits without commas, such as "1.5 hours" and "1000 seconds".
# Seen with human-interval 2.0.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund human-interval@2.0.1
cat >interval.cjs <<'PROGRAM'
const humanInterval = require('human-interval');

for (const text of ['hour', 'one hour', 'an hour', '1.5 hours', 'one and a half hours', '1000 seconds', '1,000 seconds', 'soon', '90 min']) {
  console.log(`${text}: ${humanInterval(text)}`);
}
PROGRAM
node interval.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
hour: 3600000
one hour: 3600000
an hour: 0
1.5 hours: 5400000
one and a half hours: 3600000
1000 seconds: 1000000
1,000 seconds: 1000
soon: NaN
90 min: NaN
EXPECTED
