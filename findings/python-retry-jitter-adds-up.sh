#!/usr/bin/env bash
# With delay=1 and jitter=(0.5, 0.5), retry for Python waits 1, 1.5, 2, 2.5 seconds and so on, instead of 1.5 each time. For jobs
# with many attempts, the delay grows without bound, even with random jitter. Each jitter is added to the delay permanently, and a
# backoff doubles both.
# Do: set max_delay whenever you set jitter.
# Seen with retry 0.9.2 from Debian 12, the same version as in Debian 13.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-retry=0.9.2*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >waits.py <<'PROGRAM'
from unittest import mock

from retry.api import retry_call


def fail():
    raise ConnectionError


for options in {}, {"jitter": (0.5, 0.5)}, {"jitter": (0.5, 0.5), "max_delay": 2}, {"jitter": (0.5, 0.5), "backoff": 2}:
    with mock.patch("time.sleep") as sleep:
        try:
            retry_call(fail, tries=7, delay=1, logger=None, **options)
        except ConnectionError:
            print(options, "waits:", *(call.args[0] for call in sleep.call_args_list))
PROGRAM
chroot . python3 waits.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
{} waits: 1 1 1 1 1 1
{'jitter': (0.5, 0.5)} waits: 1 1.5 2.0 2.5 3.0 3.5
{'jitter': (0.5, 0.5), 'max_delay': 2} waits: 1 1.5 2.0 2 2 2
{'jitter': (0.5, 0.5), 'backoff': 2} waits: 1 2.5 5.5 11.5 23.5 47.5
EXPECTED
