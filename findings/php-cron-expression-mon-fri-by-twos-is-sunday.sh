#!/usr/bin/env bash
# cron-expression for PHP, which Laravel's scheduler uses, runs "MON-FRI/2" only on Sundays, and "MON-SUN" on every day except
# Sunday. Numeric weekdays work: "1-5/2" is Monday, Wednesday and Friday, and "1-7" is every day. Names before a step are not
# resolved and become 0, which is Sunday. At the end of a range, SUN is 7, but is compared with 0.
# Do: write days as numbers.
# Seen with dragonmantank/cron-expression 3.3.1 from Debian 12; 3.6.1 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  php8.2-cli 'php-dragonmantank-cron-expression=3.3.1*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >week.php <<'PROGRAM'
<?php
require 'Cron/autoload.php';

foreach (['MON-FRI', '1-5', 'MON-FRI/2', '1-5/2', 'MON-SUN', '1-7'] as $days) {
    $cron = new Cron\CronExpression("0 9 * * $days");
    $due = [];
    for ($day = new DateTime('2026-06-01 09:00 UTC'); $day < new DateTime('2026-06-08 UTC'); $day->modify('+1 day')) {
        if ($cron->isDue($day, 'UTC')) {
            $due[] = $day->format('D');
        }
    }
    echo "$days: ", implode(' ', $due), "\n";
}
PROGRAM
chroot . php8.2 -d display_errors=stderr week.php | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
MON-FRI: Mon Tue Wed Thu Fri
1-5: Mon Tue Wed Thu Fri
MON-FRI/2: Sun
1-5/2: Mon Wed Fri
MON-SUN: Mon Tue Wed Thu Fri Sat
1-7: Mon Tue Wed Thu Fri Sat Sun
EXPECTED
