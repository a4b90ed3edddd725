#!/usr/bin/env bash
# Given two jobs with the same job_id, RQ runs the second twice and never runs the first. This affects ids derived from names,
# such as one per customer. The queue is a list that now contains the id twice, while the job data stored under that id has been
# overwritten.
# Do: pass unique=True (since 2.8.0, April 2026), which rejects the second job. In older versions, use distinct ids.
# Seen with RQ 1.13.0 from Debian 12; 2.12 without unique=True is also affected.
# Needs Debian 12 and root; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
cd "$work"
fetch=(apt-get install -qqd --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache="$work" -o APT::Sandbox::User=root
  'python3-rq=1.13.0*' redis-server)
"${fetch[@]}" || { apt-get update -qq && "${fetch[@]}"; }
for package in archives/*.deb; do dpkg-deb -x "$package" .; done
chroot . redis-server --port 0 --unixsocket /redis --save '' >redis.log &
trap 'kill %1; wait; rm -rf "$work"' EXIT
timeout 10 bash -c 'until [ -S redis ]; do sleep 0.1; done'
cat >jobs.py <<'PROGRAM'
def send(text):
    print("  sends", text, flush=True)
PROGRAM
cat >twice.py <<'PROGRAM'
import logging

from jobs import send
from redis import Redis
from rq import Queue, SimpleWorker

logging.disable()
connection = Redis(unix_socket_path="redis")
queue = Queue(connection=connection)
for ids in ("mail-1", "mail-2"), ("mail", "mail"):
    queue.enqueue(send, "the invoice", job_id=ids[0])
    queue.enqueue(send, "the reminder", job_id=ids[1])
    print(f"ids {ids}:", flush=True)
    SimpleWorker([queue], connection=connection).work(burst=True)
PROGRAM
chroot . python3 twice.py | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
ids ('mail-1', 'mail-2'):
  sends the invoice
  sends the reminder
ids ('mail', 'mail'):
  sends the reminder
  sends the reminder
EXPECTED
