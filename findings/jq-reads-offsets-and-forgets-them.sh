#!/usr/bin/env bash
# jq's strptime parses the offset of "2026-07-01T12:00:00+0200" with "%z" but discards it, so mktime returns 12:00 UTC instead of
# 10:00. This affects sorting and comparing times from several zones.
# Do: convert the times to UTC first, for example with the date command.
# Seen with jq 1.6 from Debian 12; 1.8.2 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'jq=1.6*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
for time in 2026-07-01T12:00:00+0000 2026-07-01T12:00:00+0200 2026-07-01T12:00:00-0500 2026-07-01T12:00:00; do
  utc="$(chroot . jq -rn --arg time "$time" '$time | strptime("%Y-%m-%dT%H:%M:%S%z") | mktime | strftime("%H:%M")' 2>error)" || utc='an error'
  echo "$time: jq $utc, date $(TZ=UTC date -d "$time" +%H:%M)"
done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
2026-07-01T12:00:00+0000: jq 12:00, date 12:00
2026-07-01T12:00:00+0200: jq 12:00, date 10:00
2026-07-01T12:00:00-0500: jq 12:00, date 17:00
2026-07-01T12:00:00: jq an error, date 12:00
EXPECTED
