#!/usr/bin/env bash
# jsonexport writes "2/1/2026" to the CSV for both a job's start at 8:15 and its end at 17:40, or "1.2.2026" on a German machine.
# Exported dates lose their time, and the order of day and month depends on the locale, because they are formatted with
# toLocaleDateString.
# Do: export JSON.parse(JSON.stringify(jobs)), in which dates are complete strings.
# Seen with jsonexport 3.2.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund jsonexport@3.2.0
cat >export.mjs <<'PROGRAM'
import jsonexport from 'jsonexport';

const jobs = [{ id: 7, started: new Date('2026-02-01T08:15:00Z'), ended: new Date('2026-02-01T17:40:00Z') }];
console.log(await jsonexport(jobs));
console.log(await jsonexport(JSON.parse(JSON.stringify(jobs))));
PROGRAM
for place in en_US de_DE; do TZ=UTC LC_ALL=$place node export.mjs; done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
id,started,ended
7,2/1/2026,2/1/2026
id,started,ended
7,2026-02-01T08:15:00.000Z,2026-02-01T17:40:00.000Z
id,started,ended
7,1.2.2026,1.2.2026
id,started,ended
7,2026-02-01T08:15:00.000Z,2026-02-01T17:40:00.000Z
EXPECTED
