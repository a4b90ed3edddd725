#!/usr/bin/env bash
# Measures completed jobs per second with the Python clients, and with boto3 through the SQS endpoint, on the same three nodes.
# python.py describes the load. Fails if a job is not completed, or if either client is less than three times as fast as boto3.
#
# Usage: python.sh [--rounds 5] [--seconds 3] [--concurrency 64]. Needs the Debian packages python3-httpx and python3-boto3.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
port="${RAFTQUEUE_BENCHMARK_PORT:-26460}"
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" PYTHONPATH=clients/python/src

clean_up() { [ -z "${nodes:-}" ] || stop_process "$nodes"; }

publish "$scratch/bin"
"$scratch/bin/raftqueue" dev --data "$scratch/data" --port "$port" >"$scratch/nodes.log" 2>&1 &
nodes=$!
await 120 grep -qs "nodes ready" "$scratch/nodes.log" || abort "the cluster starts" "$scratch/nodes.log"
check "every job completes, and both clients are at least three times as fast as boto3" \
  /usr/bin/python3 -B tests/benchmarks/clients/python.py "$@"
finish
