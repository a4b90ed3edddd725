#!/usr/bin/env bash
# mi-cron, a minimal parser for Node.js, interprets `feb` as January, and `jan` as the previous December. That time is in the
# past, so a program that sleeps until then runs the job in a tight loop. Month names are looked up in a zero-based list; numeric
# months and weekday names are correct. Also, a job for the 31st runs on 3 March in non-leap years.
# Do: write months as numbers, and avoid days after the 28th.
# Seen with @cheap-glitch/mi-cron 1.0.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund @cheap-glitch/mi-cron@1.0.1
cat >dates.cjs <<'PROGRAM'
const { parseCron } = require('@cheap-glitch/mi-cron');

const next = (expression, from) => parseCron.nextDate(expression, new Date(from)).toISOString().slice(0, 10);
for (const expression of ['0 0 1 2 *', '0 0 1 feb *', '0 0 1 jan *', '0 0 * * wed']) console.log(`${expression}: ${next(expression, '2027-12-31T12:00Z')}`);
console.log(`0 0 31 * * in February: ${next('0 0 31 * *', '2027-02-01T12:00Z')}`);
PROGRAM
TZ=UTC node dates.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 0 1 2 *: 2028-02-01
0 0 1 feb *: 2028-01-01
0 0 1 jan *: 2027-12-01
0 0 * * wed: 2028-01-05
0 0 31 * * in February: 2027-03-03
EXPECTED
