#!/usr/bin/env bash
# Supervisor runs a program with autorestart=false four times if it exits with code 0 in less than a second, so a quick job sends
# its emails four times. Any exit before startsecs (one second by default) counts as a failed start, which is retried startretries
# (three) times.
# Do: set startsecs=0.
# Seen with Supervisor 4.2.5 from Debian 12; startsecs is 5 here, so that the outcome does not depend on the speed of the machine.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'supervisor=4.2.5*' dash coreutils)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
mkdir -p dev
cp -a /dev/null /dev/urandom dev/
cp /etc/passwd /etc/group etc/
cat >supervisor.conf <<'CONFIG'
[supervisord]
logfile=/log
pidfile=/pid
user=root
[program:quick]
command=sh -c "echo sent >>/quick"
autorestart=false
startsecs=5
[program:slow]
command=sh -c "echo sent >>/slow; sleep 7"
autorestart=false
startsecs=5
[program:quick-with-startsecs-0]
command=sh -c "echo sent >>/quick-with-startsecs-0"
autorestart=false
startsecs=0
CONFIG
trap 'kill %1; wait; rm -rf "$work"' EXIT
chroot . supervisord --nodaemon -c /supervisor.conf >/dev/null &
until grep -q 'gave up: quick' log && grep -q 'exited: slow' log; do sleep 0.2; done 2>/dev/null
for program in quick slow quick-with-startsecs-0; do echo "$program: sent $(wc -l <$program) times"; done | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
quick: sent 4 times
slow: sent 1 times
quick-with-startsecs-0: sent 1 times
EXPECTED
