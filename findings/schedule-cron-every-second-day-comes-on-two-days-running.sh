#!/usr/bin/env bash
# Schedule::Cron for Perl runs "0 9 */2 * *" on the 1st, 2nd, 4th and 6th, and "0 0 1 */3 *" in January, March, June, September
# and December. This affects jobs that should run every other day or quarterly. The module counts days and months from 0, and then
# treats 0 as 1.
# Do: write an explicit range, such as "1-31/2" or "1-12/3".
# Seen with Schedule::Cron 1.05 from Debian 12; 1.07 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'libschedule-cron-perl=1.05*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >steps.pl <<'PROGRAM'
use strict;
use warnings;
use POSIX 'strftime';
use Schedule::Cron;

my $schedule = Schedule::Cron->new(sub { });
for my $expression ('0 9 */2 * *', '0 9 1-31/2 * *', '0 0 1 */3 *', '0 0 1 1-12/3 *') {
  my $time = 1767225599;    # the last second of 2025
  my @days = map { $time = $schedule->get_next_execution_time($expression, $time); strftime('%d.%m.', gmtime $time) } 1 .. 5;
  print "$expression: @days\n";
}
PROGRAM
TZ=UTC chroot . perl steps.pl | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
0 9 */2 * *: 01.01. 02.01. 04.01. 06.01. 08.01.
0 9 1-31/2 * *: 01.01. 03.01. 05.01. 07.01. 09.01.
0 0 1 */3 *: 01.01. 01.03. 01.06. 01.09. 01.12.
0 0 1 1-12/3 *: 01.01. 01.04. 01.07. 01.10. 01.01.
EXPECTED
