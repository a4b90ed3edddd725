# shellcheck shell=bash
# => 0 5 * * * Europe/Berlin
while kill -0 $$ && raftqueue schedules; do sleep 1; done &
