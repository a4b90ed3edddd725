#!/usr/bin/env bash
# rrule describes the last weekday of each month as "every month on weekdays", and isFullyConvertibleToText reports that the
# description is complete. This misleads users who see it: BYSETPOS=-1 is omitted, and the hours 9 and 17 become "every hour". The
# parts after FREQ, which usually comes first, are not checked.
# Do: put FREQ last in the rule; then the text is marked as "(~ approximate)".
# Seen with rrule 2.8.1 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund rrule@2.8.1
cat >text.mjs <<'PROGRAM'
import rrule from 'rrule';

const rules = [
  'FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1',
  'BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1;FREQ=MONTHLY',
  'FREQ=HOURLY;BYHOUR=9,17',
  'BYHOUR=9,17;FREQ=HOURLY',
];
for (const text of rules) {
  const rule = rrule.rrulestr(`DTSTART:20260101T090000Z\nRRULE:${text}`);
  const days = rule.between(new Date('2026-01-01'), new Date('2026-03-01')).length;
  console.log(`${text}: ${rule.toText()}, tells all: ${rule.isFullyConvertibleToText()}, ${days} times in two months`);
}
PROGRAM
node text.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1: every month on weekdays, tells all: true, 2 times in two months
BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1;FREQ=MONTHLY: every month on weekdays (~ approximate), tells all: false, 2 times in two months
FREQ=HOURLY;BYHOUR=9,17: every hour, tells all: true, 118 times in two months
BYHOUR=9,17;FREQ=HOURLY: every hour (~ approximate), tells all: false, 118 times in two months
EXPECTED
