#!/usr/bin/env bash
# enhanced-ms parses ".5h" as five hours, ten times too long, and "-5m" as plus five minutes. This affects durations in chat
# commands or settings, where people often omit the zero. The parser skips everything before a number's first digit.
# Do: add a zero before a leading decimal point, and reject signs.
# Seen with enhanced-ms 5.0.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund enhanced-ms@5.0.0
cat >minutes.mjs <<'PROGRAM'
import { ms } from 'enhanced-ms';

for (const text of ['0.5h', '.5h', '1h 30m', '5m', '-5m']) console.log(`${text}: ${ms(text) / 60_000} minutes`);
PROGRAM
node minutes.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0.5h: 30 minutes
.5h: 300 minutes
1h 30m: 90 minutes
5m: 5 minutes
-5m: 5 minutes
EXPECTED
