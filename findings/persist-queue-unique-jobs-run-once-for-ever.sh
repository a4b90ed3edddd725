#!/usr/bin/env bash
# UniqueAckQ in persist-queue for Python drops a job that has completed before: put("report") on the next day silently does
# nothing. This affects daily jobs. UniqueQ, which has no acknowledgments, accepts the job again once it has been fetched.
# Completed jobs stay in a table whose payloads must be unique, and clear_acked_data keeps the latest 1000.
# Do: put the date into the payload.
# Seen with persist-queue 0.5.1 from Debian 12; 1.0.0 is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-persist-queue=0.5.1*')
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
cat >daily.py <<'PROGRAM'
from persistqueue import SQLiteAckQueue, UniqueAckQ, UniqueQ

for kind in UniqueQ, SQLiteAckQueue, UniqueAckQ:
    waiting = []
    for day in range(3):
        queue = kind(kind.__name__)
        queue.put("report")
        waiting.append(queue.size)
        if queue.size:
            job = queue.get()
            if kind is not UniqueQ:
                queue.ack(job)
                queue.clear_acked_data()
    print(f"{kind.__name__}: jobs that wait after put on three days: {waiting}")
PROGRAM
chroot . python3 daily.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
UniqueQ: jobs that wait after put on three days: [1, 1, 1]
SQLiteAckQueue: jobs that wait after put on three days: [1, 1, 1]
UniqueAckQ: jobs that wait after put on three days: [1, 0, 0]
EXPECTED
