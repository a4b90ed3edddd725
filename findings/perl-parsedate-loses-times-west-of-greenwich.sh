#!/usr/bin/env bash
# Time::ParseDate for Perl parses "2026-01-02T10:30:00-05:00" as local midnight, but parses the same string with "+02:00"
# correctly. Timestamps from the Americas silently lose their time of day. The parser consumes only the date, and returns the
# remainder only in list context.
# Do: pass WHOLE => 1, which returns undef for such a string.
# Seen with Time::ParseDate 2015.103 from Debian 12, where a trailing "Z" has the same effect; 2026.0219 reads the "Z", but not
# "-05:00".
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'libtime-parsedate-perl=2015.103*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >times.pl <<'PROGRAM'
use strict;
use warnings;
use POSIX 'strftime';
use Time::ParseDate;

for my $text (map { "2026-01-02T10:30:00$_" } '', '+02:00', '-05:00', 'Z') {
    my $time = parsedate($text);
    my $whole = parsedate($text, WHOLE => 1);
    print "$text: ", strftime('%F %T', gmtime $time), ', with WHOLE ', defined $whole ? 'the same' : 'undef', "\n";
}
PROGRAM
LC_ALL=C TZ=UTC chroot . perl times.pl | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
2026-01-02T10:30:00: 2026-01-02 10:30:00, with WHOLE the same
2026-01-02T10:30:00+02:00: 2026-01-02 08:30:00, with WHOLE the same
2026-01-02T10:30:00-05:00: 2026-01-02 00:00:00, with WHOLE undef
2026-01-02T10:30:00Z: 2026-01-02 00:00:00, with WHOLE undef
EXPECTED
