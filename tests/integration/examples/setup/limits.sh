# shellcheck shell=bash
# => concurrency 5, 10/s
while kill -0 $$ && raftqueue queues; do sleep 1; done &
