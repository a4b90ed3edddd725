# shellcheck shell=bash
# The example never ends. It sees only the jobs that are enqueued after it has subscribed.
# => is now
while kill -0 $$ && raftqueue enqueue mail 1 >/dev/null; do sleep 1; done &
