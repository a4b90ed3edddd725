#!/usr/bin/env bash
# APScheduler's CronTrigger.from_crontab interprets weekday 1 as Tuesday: "0 9 * * 1" runs on Tuesdays, and "1-5" from Tuesday to
# Saturday. Jobs copied from a crontab run a day late, because its triggers number the days from 0 for Monday. If both the day of
# the month and the weekday are given, both must match, whereas cron accepts either.
# Do: use names, such as "mon" and "mon-fri".
# Seen with APScheduler 3.9.1 and croniter 1.3.5 from Debian 12; APScheduler 3.11.3 is also affected, but 4.0 numbers the days as
# cron does.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-apscheduler=3.9.1*' 'python3-croniter=1.3.5*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >week.py <<'PROGRAM'
from datetime import datetime, timedelta, timezone

from apscheduler.triggers.cron import CronTrigger
from croniter import croniter

for expression in "0 9 * * 1", "0 9 * * mon", "0 9 * * 1-5", "0 9 * * mon-fri", "0 9 15 * mon":
    trigger = CronTrigger.from_crontab(expression, timezone=timezone.utc)
    schedule = croniter(expression, datetime(2026, 6, 1, tzinfo=timezone.utc))
    time = datetime(2026, 6, 1, tzinfo=timezone.utc)
    times = []
    for _ in range(5):
        times.append(trigger.get_next_fire_time(None, time))
        time = times[-1] + timedelta(minutes=1)
    print(f"{expression}: APScheduler", *(f"{time:%a %-d.%-m.}" for time in times))
    print(f"{expression}: croniter   ", *(f"{schedule.get_next(datetime):%a %-d.%-m.}" for _ in range(5)))
PROGRAM
chroot . python3 week.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 9 * * 1: APScheduler Tue 2.6. Tue 9.6. Tue 16.6. Tue 23.6. Tue 30.6.
0 9 * * 1: croniter    Mon 1.6. Mon 8.6. Mon 15.6. Mon 22.6. Mon 29.6.
0 9 * * mon: APScheduler Mon 1.6. Mon 8.6. Mon 15.6. Mon 22.6. Mon 29.6.
0 9 * * mon: croniter    Mon 1.6. Mon 8.6. Mon 15.6. Mon 22.6. Mon 29.6.
0 9 * * 1-5: APScheduler Tue 2.6. Wed 3.6. Thu 4.6. Fri 5.6. Sat 6.6.
0 9 * * 1-5: croniter    Mon 1.6. Tue 2.6. Wed 3.6. Thu 4.6. Fri 5.6.
0 9 * * mon-fri: APScheduler Mon 1.6. Tue 2.6. Wed 3.6. Thu 4.6. Fri 5.6.
0 9 * * mon-fri: croniter    Mon 1.6. Tue 2.6. Wed 3.6. Thu 4.6. Fri 5.6.
0 9 15 * mon: APScheduler Mon 15.6. Mon 15.2. Mon 15.3. Mon 15.11. Mon 15.5.
0 9 15 * mon: croniter    Mon 1.6. Mon 8.6. Mon 15.6. Mon 22.6. Mon 29.6.
EXPECTED
