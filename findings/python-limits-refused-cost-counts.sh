#!/usr/bin/env bash
# limits for Python, which Flask-Limiter uses, also counts the cost of rejected requests. With ten per hour, a job that costs 8 is
# admitted, one that costs 5 is rejected, and then so is one that costs 1. One rejected large job thus blocks small ones for the
# rest of the hour. This happens with a fixed window; a moving window admits the last job.
# Do: use MovingWindowRateLimiter if costs differ.
# Seen with limits 2.8.0 from Debian 12; 4.4.1 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-limits=2.8.0*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >cost.py <<'PROGRAM'
from limits import parse
from limits.storage import MemoryStorage
from limits.strategies import FixedWindowRateLimiter, MovingWindowRateLimiter

limit = parse("10 per hour")
for kind in FixedWindowRateLimiter, MovingWindowRateLimiter:
    for costs in (8, 5, 1), (8, 1, 1):
        limiter = kind(MemoryStorage())
        print(f"{kind.__name__}:", *(f"{cost} {'passes' if limiter.hit(limit, cost=cost) else 'is refused'}" for cost in costs), sep="  ")
PROGRAM
chroot . python3 cost.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
FixedWindowRateLimiter:  8 passes  5 is refused  1 is refused
FixedWindowRateLimiter:  8 passes  1 passes  1 passes
MovingWindowRateLimiter:  8 passes  5 is refused  1 passes
MovingWindowRateLimiter:  8 passes  1 passes  1 passes
EXPECTED
