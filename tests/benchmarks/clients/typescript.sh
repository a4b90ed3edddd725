#!/usr/bin/env bash
# Compares the completed jobs per second of the TypeScript client with those of the AWS SDK for JavaScript through the SQS
# endpoint, on one three-node cluster. typescript.mjs describes the load. Fails if a job is not completed, or if the client is not
# at least three times as fast.
#
# Usage: typescript.sh [ROUNDS [SECONDS]], by default 5 rounds in which each side enqueues for 3 seconds. Needs node and npm.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
port="${RAFTQUEUE_BENCHMARK_PORT:-26450}"
app="$scratch/app"
cluster=""

clean_up() { [ -z "$cluster" ] || stop_process "$cluster"; }

mkdir "$app"
cp tests/integration/frameworks/node/package{,-lock}.json tests/benchmarks/clients/typescript.mjs "$app"
{ npm ci --prefix "$app" --no-audit --no-fund --ignore-scripts && tests/scripts/typescript-client.sh "$app"; } \
  >"$scratch/npm.log" 2>&1 || abort "the packages are installed" "$scratch/npm.log"
publish "$scratch/bin"
"$scratch/bin/raftqueue" dev --port "$port" --data "$scratch/data" >"$scratch/dev.log" 2>&1 &
cluster=$!
await 60 grep -qs "nodes ready" "$scratch/dev.log" || abort "three nodes start" "$scratch/dev.log"

check "all jobs complete, and the client is at least three times as fast as the SDK" \
  node "$app/typescript.mjs" "http://127.0.0.1:$port" "${1:-5}" "${2:-3}"
finish
