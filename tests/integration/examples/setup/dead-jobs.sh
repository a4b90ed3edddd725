# shellcheck shell=bash
# The example never ends. Its listing must find the first failure, and its stream a later one.
fail_job() {
  raftqueue enqueue mail 1 --max-attempts 1
  raftqueue work mail --drain -- sh -c "echo $1 >&2; exit 1" || true
} >/dev/null 2>&1

fail_job before-start # => before-start
while sleep 5 && kill -0 $$; do
  fail_job after-start # => after-start
done &
