#!/usr/bin/env bash
# Fugit, which parses schedules for Sidekiq-cron and Solid Queue, runs "every 90 minutes" hourly, "every 36 hours" daily, and
# "every 100 minutes" once, on the hundredth day of the year. These natural-language schedules cause no error. Fugit converts the
# first to "*/90 * * * *", and a step longer than an hour matches only minute 0.
# Do: write two schedules, "0 */3 * * *" and "30 1-23/3 * * *".
# Seen with Fugit 1.5.2 from Debian 12.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'ruby-fugit=1.5.2*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >every.rb <<'PROGRAM'
require 'fugit'

['every 30 minutes', 'every 90 minutes', 'every 2 hours', 'every 36 hours', 'every 100 minutes'].each do |sentence|
  schedule = Fugit.parse(sentence)
  if schedule.is_a?(Fugit::Cron)
    time = Time.utc(2026, 6, 1)
    times = Array.new(4) { (time = schedule.next_time(time)).strftime('%a %H:%M') }
    puts "#{sentence}: #{schedule.original} = #{times.join(', ')}"
  else
    puts "#{sentence}: once, #{schedule.strftime('%H:%M on day %j')}"
  end
end
PROGRAM
TZ=UTC chroot . ruby every.rb | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
every 30 minutes: */30 * * * * = Mon 00:30, Mon 01:00, Mon 01:30, Mon 02:00
every 90 minutes: */90 * * * * = Mon 01:00, Mon 02:00, Mon 03:00, Mon 04:00
every 2 hours: 0 */2 * * * = Mon 02:00, Mon 04:00, Mon 06:00, Mon 08:00
every 36 hours: 0 */36 * * * = Tue 00:00, Wed 00:00, Thu 00:00, Fri 00:00
every 100 minutes: once, 00:00 on day 100
EXPECTED
