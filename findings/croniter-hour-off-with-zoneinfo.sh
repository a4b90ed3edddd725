#!/usr/bin/env bash
# croniter before 6.1.0 is off by an hour at daylight saving transitions if the start time has a ZoneInfo: "0 9 * * *" runs at
# both 8 and 9 when the clocks go forward, and at 10 when they go back. This affects daily jobs in local time. croniter applies a
# correction that pytz times need, but ZoneInfo times already include.
# Do: upgrade to 6.1.0 (March 2026) or later; before that, use pytz.
# Seen with croniter 1.3.5 from Debian 12, and 2.0.7; 6.2.4 runs at 9 every day.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-croniter=1.3.5*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >nine.py <<'PROGRAM'
from datetime import datetime
from zoneinfo import ZoneInfo

import pytz
from croniter import croniter


def show(name, start):
    schedule = croniter("0 9 * * *", start)
    print(f"{name}:", *(schedule.get_next(datetime).strftime("%-d.%-m. %H:%M") for _ in range(3)), sep="  ")


for day in datetime(2026, 3, 28, 10), datetime(2026, 10, 24, 10), datetime(2026, 6, 1, 10):
    show("ZoneInfo", day.replace(tzinfo=ZoneInfo("Europe/Berlin")))
    show("pytz", pytz.timezone("Europe/Berlin").localize(day))
PROGRAM
chroot . python3 nine.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
ZoneInfo:  29.3. 08:00  29.3. 09:00  30.3. 09:00
pytz:  29.3. 09:00  30.3. 09:00  31.3. 09:00
ZoneInfo:  25.10. 10:00  26.10. 09:00  27.10. 09:00
pytz:  25.10. 09:00  26.10. 09:00  27.10. 09:00
ZoneInfo:  2.6. 09:00  3.6. 09:00  4.6. 09:00
pytz:  2.6. 09:00  3.6. 09:00  4.6. 09:00
EXPECTED
