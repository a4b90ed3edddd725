#!/usr/bin/env bash
# cron-schedule runs "0 9 * * 5L" and "5#2" every Friday, whereas many cron libraries run them on the month's last and second
# Friday. Other imported expressions are affected too: the minutes "5/15" run once an hour, and "15W" runs on the 15th even if
# that is a Sunday. The parser silently ends each part at its first non-digit character.
# Do: use only numbers, ranges and steps such as "5-59/15".
# Seen with cron-schedule 6.0.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund cron-schedule@6.0.0
cat >dates.mjs <<'PROGRAM'
import { parseCronExpression } from 'cron-schedule';

for (const expression of ['0 9 * * 5', '0 9 * * 5L', '0 9 * * 5#2', '0 9 * * FRI#2', '0 9 L * *', '0 9 15W * *', '5-59/15 * * * *', '5/15 * * * *']) {
  try {
    const dates = parseCronExpression(expression).getNextDates(4, new Date('2026-01-01T00:00:00Z'));
    console.log(`${expression}: ${dates.map(date => date.toISOString().slice(5, 16)).join(', ')}`);
  } catch (error) {
    console.log(`${expression}: ${error.message}`);
  }
}
PROGRAM
TZ=UTC node dates.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 9 * * 5: 01-02T09:00, 01-09T09:00, 01-16T09:00, 01-23T09:00
0 9 * * 5L: 01-02T09:00, 01-09T09:00, 01-16T09:00, 01-23T09:00
0 9 * * 5#2: 01-02T09:00, 01-09T09:00, 01-16T09:00, 01-23T09:00
0 9 * * FRI#2: Failed to parse FRI#2: FRI#2 is NaN.
0 9 L * *: Failed to parse L: L is NaN.
0 9 15W * *: 01-15T09:00, 02-15T09:00, 03-15T09:00, 04-15T09:00
5-59/15 * * * *: 01-01T00:05, 01-01T00:20, 01-01T00:35, 01-01T00:50
5/15 * * * *: 01-01T00:05, 01-01T01:05, 01-01T02:05, 01-01T03:05
EXPECTED
