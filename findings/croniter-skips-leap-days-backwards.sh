#!/usr/bin/env bash
# croniter's get_prev, which returns a job's previous due time, skips 29 February if the expression names a month. For a job on
# every day of February, it goes from 15 March 2028 to the 28th, and "0 0 29 2 *" fails with "failed to find prev date". This
# affects catching up on missed runs. The backward search takes each month's last day from a table in which February has 28 days.
# Do: upgrade to 6.2.1 (March 2026) or later.
# Seen with croniter 1.3.5 from Debian 12; according to its changelog, 2.0.2 fixed this, and 6.2.1 fixed the remaining cases.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-croniter=1.3.5*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >leap.py <<'PROGRAM'
from datetime import datetime

from croniter import CroniterBadDateError, croniter

for expression in "0 0 * 2 *", "0 0 29 2 *", "0 0 29 * *":
    following = croniter(expression, datetime(2028, 2, 28, 12)).get_next(datetime)
    print(f"{expression}: next after 28 February: {following:%-d.%-m.%Y}")
    try:
        previous = croniter(expression, datetime(2028, 3, 15)).get_prev(datetime)
        print(f"{expression}: last before 15 March: {previous:%-d.%-m.%Y}")
    except CroniterBadDateError as error:
        print(f"{expression}: last before 15 March: {error}")
PROGRAM
chroot . python3 leap.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 0 * 2 *: next after 28 February: 29.2.2028
0 0 * 2 *: last before 15 March: 28.2.2028
0 0 29 2 *: next after 28 February: 29.2.2028
0 0 29 2 *: last before 15 March: failed to find prev date
0 0 29 * *: next after 28 February: 29.2.2028
0 0 29 * *: last before 15 March: 29.2.2028
EXPECTED
