#!/usr/bin/env bash
# Miller's "mlr --json cat" copies the id 9223372036854775807 unchanged, but converts the next integer to the string
# "9223372036854775808". With unsigned 64-bit ids or hashes, the next reader fails on only some records. Miller treats integers
# outside the signed 64-bit range as strings, although an overflowing sum becomes a float, and equally long fractions are copied
# unchanged.
# Do: copy such records with jq 1.7 or later, which preserves the number.
# Seen with Miller 6.6.0 from Debian 12; 6.13.0 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'miller=6.6.0*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
for number in 9223372036854775807 9223372036854775808 9223372036854775808.5; do
  echo "{\"id\": $number}" | chroot . mlr --ijson --ojsonl cat
done | tee seen
echo '{"id": 9223372036854775807}' | chroot . mlr --ijson --ojsonl put '$sum = typeof($id + 1)' | tee -a seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{"id": 9223372036854775807}
{"id": "9223372036854775808"}
{"id": 9223372036854775808.5}
{"id": 9223372036854775807, "sum": "float"}
EXPECTED
