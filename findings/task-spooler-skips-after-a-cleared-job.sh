#!/usr/bin/env bash
# Task Spooler skips a job queued with -D 0 (run if job 0 succeeds) if job 0 succeeded but -C has since cleared the finished jobs.
# Chains of jobs are affected even without -C, because the server discards finished jobs beyond TS_MAXFINISHED.
# Do: use -d, which depends on the previous job and works after -C.
# Seen with Task Spooler 1.0.1 from Debian 12; 1.0.3 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'task-spooler=1.0.1*' coreutils)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
export TS_SOCKET=/socket TMPDIR=/
tsp() { chroot . tsp "$@"; }
trap 'tsp -K; rm -rf "$work"' EXIT
show() {
  tsp -w "$2" || true
  echo "$1: $(tsp -s "$2")"
}
{
  parent="$(tsp true)"
  tsp -w "$parent"
  show "-D after a job that ended well" "$(tsp -D "$parent" true)"
  tsp -C
  show "-D after it was cleared" "$(tsp -D "$parent" true)"
  parent="$(tsp true)"
  tsp -w "$parent"
  tsp -C
  show "-d after it was cleared" "$(tsp -d true)"
  parent="$(tsp false)"
  tsp -w "$parent" || true
  show "-D after a job that failed" "$(tsp -D "$parent" true)"
} 2>errors | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
-D after a job that ended well: finished
-D after it was cleared: skipped
-d after it was cleared: finished
-D after a job that failed: skipped
EXPECTED
