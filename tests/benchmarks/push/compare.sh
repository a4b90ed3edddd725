#!/usr/bin/env bash
# Compares `raftqueue work --url` on three nodes with a BullMQ worker that sends the same signed request, at a concurrency of 10.
# The Node.js endpoint does nothing, and Redis has `appendfsync always`. Needs node, npm and micromamba.
# RAFTQUEUE_EARLIER_PUBLISHED may name the directory of another build, which is then measured too, on its own nodes.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
redis_pid="" earlier_pid=""

clean_up() {
  [ -z "$redis_pid" ] || stop_process "$redis_pid"
  [ -z "$earlier_pid" ] || stop_process "$earlier_pid"
  stop_dev
}

cp tests/benchmarks/push/*.mjs tests/benchmarks/clients/node/package{,-lock}.json "$scratch"
{
  npm ci --prefix "$scratch" --no-audit --no-fund --ignore-scripts &&
    micromamba create -y -q -p "$scratch/conda" --override-channels -c conda-forge redis-server=8.8.0
} >"$scratch/setup.log" 2>&1 || abort "BullMQ and Redis are installed" "$scratch/setup.log"
publish "$scratch/bin"
"$scratch/conda/bin/redis-server" --bind 127.0.0.1 --port $((port + 10)) --dir "$scratch" --save "" --appendonly yes \
  --appendfsync always >"$scratch/redis.log" &
redis_pid=$!
start_dev "$scratch/data"
if [ -n "${RAFTQUEUE_EARLIER_PUBLISHED:-}" ]; then
  cp -r "$RAFTQUEUE_EARLIER_PUBLISHED" "$scratch/earlier"
  "$scratch/earlier/raftqueue" dev --port $((port + 5)) --peer-port $((port + 105)) --data "$scratch/earlier-data" \
    >"$scratch/earlier.log" 2>&1 &
  earlier_pid=$!
  await 120 grep -qs "nodes ready" "$scratch/earlier.log" || abort "the earlier nodes start" "$scratch/earlier.log"
fi
check "RaftQueue completes at least as many jobs per second" env -C "$scratch" node driver.mjs "$port"
finish
