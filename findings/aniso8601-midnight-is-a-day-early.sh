#!/usr/bin/env bash
# aniso8601 for Python, which Flask-RESTful uses, parses "2026-01-31T24:00:00" as the start of that day instead of its end.
# Deadlines and intervals end a day early, and a one-day interval is empty. The parser converts 24:00 to 00:00 without advancing
# the date.
# Do: write 00:00 of the next day, or parse dates with ciso8601.
# Seen with aniso8601 9.0.1 and ciso8601 2.2.0 from Debian 12; aniso8601 10.0.1 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-aniso8601=9.0.1*' 'python3-ciso8601=2.2.0*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >midnight.py <<'PROGRAM'
import aniso8601
import ciso8601

for text in "2026-01-31T23:59:59", "2026-01-31T24:00:00":
    print(f"{text}: aniso8601 {aniso8601.parse_datetime(text)}, ciso8601 {ciso8601.parse_datetime(text)}")

start, end = aniso8601.parse_interval("2026-01-31T00:00:00/2026-01-31T24:00:00")
print("a day lasts", end - start)
PROGRAM
chroot . python3 midnight.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
2026-01-31T23:59:59: aniso8601 2026-01-31 23:59:59, ciso8601 2026-01-31 23:59:59
2026-01-31T24:00:00: aniso8601 2026-01-31 00:00:00, ciso8601 2026-02-01 00:00:00
a day lasts 0:00:00
EXPECTED
