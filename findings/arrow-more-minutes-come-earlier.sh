#!/usr/bin/env bash
# At 01:50 on the night when the clocks go forward, Arrow's shift(minutes=70) returns 03:00, fifty minutes earlier than
# shift(minutes=60). When the clocks go back, a shift of two hours lasts three. This affects timeouts and next runs that are
# computed in local time. Arrow shifts the wall-clock time, and adds an hour if the result does not exist.
# Do: shift in UTC with start.to("UTC").shift(minutes=70), or use Pendulum.
# Seen with Arrow 1.2.3 and Pendulum 2.1.2 from Debian 12; Arrow 1.4.0 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-arrow=1.2.3*' 'python3-pendulum=2.1.2*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >night.py <<'PROGRAM'
import arrow
import pendulum

for day in (2026, 3, 29, 1, 50), (2026, 10, 25, 1, 50):
    start = arrow.get(*day, tzinfo="Europe/Berlin")
    other = pendulum.datetime(*day, tz="Europe/Berlin")
    print(f"{start:D MMMM, HH:mm}")
    for minutes in 5, 30, 60, 70, 120:
        shifted = start.shift(minutes=minutes)
        elapsed = (shifted.to("UTC") - start.to("UTC")).total_seconds() / 60
        print(f"  {minutes} minutes later: Arrow {shifted:HH:mm}, after {elapsed:.0f}; Pendulum {other.add(minutes=minutes):%H:%M}")
PROGRAM
chroot . python3 night.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
29 March, 01:50
  5 minutes later: Arrow 01:55, after 5; Pendulum 01:55
  30 minutes later: Arrow 03:20, after 30; Pendulum 03:20
  60 minutes later: Arrow 03:50, after 60; Pendulum 03:50
  70 minutes later: Arrow 03:00, after 10; Pendulum 04:00
  120 minutes later: Arrow 03:50, after 60; Pendulum 04:50
25 October, 01:50
  5 minutes later: Arrow 01:55, after 5; Pendulum 01:55
  30 minutes later: Arrow 02:20, after 30; Pendulum 02:20
  60 minutes later: Arrow 02:50, after 60; Pendulum 02:50
  70 minutes later: Arrow 03:00, after 130; Pendulum 02:00
  120 minutes later: Arrow 03:50, after 180; Pendulum 02:50
EXPECTED
