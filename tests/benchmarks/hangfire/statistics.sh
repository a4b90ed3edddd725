#!/usr/bin/env bash
# Polls Hangfire's statistics for a minute while jobs keep failing, on a node with 200 failed jobs and on one with 300,000 failed
# and 3,000 recurring jobs. Checks every result, and fails if the second node's take more than three times as long on average.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
small_pid=""

clean_up() { for pid in $small_pid $dev_pid; do stop_process "$pid"; done; }

publish "$scratch/bin"
dotnet build tests/benchmarks/hangfire -c Release -v q -nologo >"$scratch/build.log" 2>&1 ||
  abort "the application builds" "$scratch/build.log"
start_dev "$scratch/small" --nodes 1
small_pid="$dev_pid"
port=$((port + 1)) start_dev "$scratch/large" --nodes 1
check "the statistics take at most three times as long" \
  dotnet tests/benchmarks/hangfire/bin/Release/net11.0/RaftQueue.HangfireBurst.dll statistics \
  "http://127.0.0.1:$port" "http://127.0.0.1:$((port + 1))"
finish
