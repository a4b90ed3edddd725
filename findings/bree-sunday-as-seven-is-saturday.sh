#!/usr/bin/env bash
# Bree runs the cron expression "0 0 * * 7" on Saturdays instead of Sundays. This affects lines copied from a crontab, where both
# 0 and 7 mean Sunday: "5-7" becomes Friday and Saturday, and "1-7" skips Sundays. Bree's validation accepts 7, but its parser,
# @breejs/later, adds one to each number and caps it at 7, its number for Saturday.
# Do: write 0 for Sunday.
# Seen with bree 9.2.9 and @breejs/later 4.2.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund bree@9.2.9 @breejs/later@4.2.0
mkdir jobs
touch jobs/report.js
cat >week.cjs <<'PROGRAM'
const later = require('@breejs/later');
const Bree = require('bree');

(async () => {
  for (const cron of ['0 0 * * 0', '0 0 * * 6', '0 0 * * 7', '0 0 * * 5-7', '0 0 * * 1-7']) {
    const bree = new Bree({ root: `${__dirname}/jobs`, logger: false, jobs: [{ name: 'report', cron }] });
    await bree.init();
    const { interval } = bree.config.jobs[0]; // what Bree sets its timer by
    const week = later.schedule(interval).next(7, new Date('2026-06-01T00:00:00Z'), new Date('2026-06-07T23:59:59Z'));
    console.log(`${cron}: ${[week].flat().map(day => day.toUTCString().slice(0, 3)).join(' ')} (later's days ${interval.schedules[0].d})`);
  }
})();
PROGRAM
node week.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 0 * * 0: Sun (later's days 1)
0 0 * * 6: Sat (later's days 7)
0 0 * * 7: Sat (later's days 7)
0 0 * * 5-7: Fri Sat (later's days 6,7)
0 0 * * 1-7: Mon Tue Wed Thu Fri Sat (later's days 2,3,4,5,6,7)
EXPECTED
