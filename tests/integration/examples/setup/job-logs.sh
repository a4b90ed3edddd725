# shellcheck shell=bash
job=$(raftqueue enqueue payments '{"order":7}' --type charge --json | grep -oP '"id":"\K\w+')
# => attempt 1 info: Charging order 7
while kill -0 $$ && raftqueue job logs "$job"; do sleep 1; done &
