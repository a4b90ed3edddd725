#!/usr/bin/env bash
# A systemd timer with OnCalendar=minutely pauses when the clocks go back: the run after 02:59 is at 03:00, an hour and a minute
# later. This affects jobs that must run every minute. "hourly" and "*:0/30" pause too.
# Do: specify UTC in the expression: "*:0/1 UTC".
# Seen with systemd 252 from Debian 12 and 262.1, using its own calendar calculation, in Europe/Berlin.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'systemd=252*' tzdata)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
export TZ=Europe/Berlin LC_ALL=C SYSTEMD_COLORS=0
start="@$(date -d '2026-10-25 00:58 UTC' +%s)" # 02:58 CEST; CET begins two minutes later
for expression in minutely '*:0/1 UTC' '*:0/30' '*:0/30 UTC' hourly; do
  times="$(chroot . systemd-analyze calendar --iterations=3 --base-time="$start" "$expression" | grep -oE '[0-9:]{8} CES?T')"
  echo "$expression: $(paste -sd , <<<"$times")"
done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
minutely: 02:59:00 CEST,03:00:00 CET,03:01:00 CET
*:0/1 UTC: 02:59:00 CEST,02:00:00 CET,02:01:00 CET
*:0/30: 03:00:00 CET,03:30:00 CET,04:00:00 CET
*:0/30 UTC: 02:00:00 CET,02:30:00 CET,03:00:00 CET
hourly: 03:00:00 CET,04:00:00 CET,05:00:00 CET
EXPECTED
