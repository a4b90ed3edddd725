# shellcheck shell=bash
# => 0 5 * * * Europe/Berlin
# => every 5s
# => Report for 20
while kill -0 $$ && raftqueue schedules; do sleep 1; done &
