#!/usr/bin/env bash
# Whenever, which generates crontabs for Ruby projects, converts "every 1.day, at: '5:30'" to "30 17 * * *". This affects nightly
# jobs: '1:00' to '5:59' are interpreted as afternoon times, whereas '0:30', '05:30' and '6:30' are taken literally. Its parser,
# Chronic, guesses between a.m. and p.m.
# Do: write '05:30', or "set :chronic_options, hours24: true".
# Seen with whenever 1.0.0 and chronic 0.10.5 from Debian 12.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'ruby-whenever=1.0.0*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
show() { # TIME [SETTING]
  printf "%s\nevery 1.day, at: '%s' do\n  command 'report'\nend\n" "${2:-}" "$1" >schedule.rb
  echo "$1${2:+ with hours24}: $(chroot . whenever --load-file schedule.rb | grep -oE '^[0-9]+ [0-9]+ \* \* \*')"
}
{
  for time in 0:30 1:00 5:30 05:30 6:30 17:30; do show "$time"; done
  show 5:30 'set :chronic_options, hours24: true'
} | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0:30: 30 0 * * *
1:00: 0 13 * * *
5:30: 30 17 * * *
05:30: 30 5 * * *
6:30: 30 6 * * *
17:30: 30 17 * * *
5:30 with hours24: 30 5 * * *
EXPECTED
