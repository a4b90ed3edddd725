#!/usr/bin/env bash
# GNU mcron runs the crontab entry "0 9 15 2 *" on 15 March, and "0 9 15 12 *" on 15 January. In a migrated crontab, every job
# with a numeric month runs a month late. mcron numbers months from 0, and does not convert the crontab's numbers.
# Do: use names, such as "feb" and "dec".
# Seen with mcron 1.0.8 from Debian 12, with the clock set to 1 January 2026; according to its source, 1.1.2 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'mcron=1.0.8*' faketime coreutils)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
mkdir -p dev/shm root/.config/cron
cp /etc/passwd etc/
for months in 2 feb 12 dec '*/3'; do
  echo "0 9 15 $months * report" >root/.config/cron/job.vixie
  chroot . env HOME=/root TZ=UTC faketime '2026-01-01 00:00:00' mcron --schedule=3 >next 2>log
  echo "0 9 15 $months *: $(grep -oE '[A-Z][a-z]+ 15 [0-9:]+ 20[0-9]+' next | paste -sd ' ')"
done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 9 15 2 *: Mar 15 09:00:00 2026 Mar 15 09:00:00 2027 Mar 15 09:00:00 2028
0 9 15 feb *: Feb 15 09:00:00 2026 Feb 15 09:00:00 2027 Feb 15 09:00:00 2028
0 9 15 12 *: Jan 15 09:00:00 2027 Jan 15 09:00:00 2028 Jan 15 09:00:00 2029
0 9 15 dec *: Dec 15 09:00:00 2026 Dec 15 09:00:00 2027 Dec 15 09:00:00 2028
0 9 15 */3 *: Jan 15 09:00:00 2026 Apr 15 09:00:00 2026 Jul 15 09:00:00 2026
EXPECTED
