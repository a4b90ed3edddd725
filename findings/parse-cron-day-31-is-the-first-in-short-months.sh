#!/usr/bin/env bash
# parse-cron for Ruby runs "0 0 31 * *" on the 31st, and also on the first of February, April, June, September and November.
# "0 0 29 2 *" runs on 1 February in non-leap years. This affects month-end jobs. If a month has no such day, the gem leaves the
# day unset, and Ruby's Time.local defaults to the first.
# Do: list the months, as in "0 0 31 1,3,5,7,8,10,12 *", or use Fugit.
# Seen with parse-cron 0.1.4 and Fugit 1.5.2 from Debian 12.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'ruby-parse-cron=0.1.4*' 'ruby-fugit=1.5.2*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >days.rb <<'PROGRAM'
require 'fugit'
require 'parse-cron'

def show(name, expression, schedule, next_time)
  time = Time.utc(2026, 1, 1)
  days = Array.new(6) { (time = schedule.send(next_time, time)).strftime('%-d.%-m.%y') }
  puts "#{name} '#{expression}': #{days.join(' ')}"
end

['0 0 31 * *', '0 0 31 1,3,5,7,8,10,12 *', '0 0 29 2 *'].each do |expression|
  show('parse-cron', expression, CronParser.new(expression), :next)
  show('Fugit', expression, Fugit.parse_cron(expression), :next_time)
end
PROGRAM
TZ=UTC chroot . ruby days.rb | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
parse-cron '0 0 31 * *': 31.1.26 1.2.26 31.3.26 1.4.26 31.5.26 1.6.26
Fugit '0 0 31 * *': 31.1.26 31.3.26 31.5.26 31.7.26 31.8.26 31.10.26
parse-cron '0 0 31 1,3,5,7,8,10,12 *': 31.1.26 31.3.26 31.5.26 31.7.26 31.8.26 31.10.26
Fugit '0 0 31 1,3,5,7,8,10,12 *': 31.1.26 31.3.26 31.5.26 31.7.26 31.8.26 31.10.26
parse-cron '0 0 29 2 *': 1.2.27 29.2.28 1.2.29 1.2.30 1.2.31 29.2.32
Fugit '0 0 29 2 *': 29.2.28 29.2.32 29.2.36 29.2.40 29.2.44 29.2.48
EXPECTED
