#!/usr/bin/env bash
# Compares the TypeScript client with BullMQ and the Python client with Celery, and prints one table.
# README.md describes the rows. Fails if a job is not completed, or if a round misses a target.
#
#   tests/benchmarks/clients/compare.sh [--earlier COMMIT] [--quick] [--only TEXT]
#
#   --earlier COMMIT  also measures the clients of this commit, against the same nodes
#   --quick           runs one short round and does not check the targets
#   --only TEXT       runs only the rows whose title contains this text
#
# Needs node, npm and micromamba, and installs BullMQ, Celery and Redis in out/benchmarks. Uses five ports, starting at
# RAFTQUEUE_BENCHMARK_PORT.
earlier=""
options=()
while [ $# -gt 0 ]; do
  case "$1:${2:-}" in
    --earlier:?*) earlier="$2" && shift ;;
    --only:?*) options+=("$1" "$2") && shift ;;
    --quick:*) options+=("$1") ;;
    *) sed -n '2,/^earlier=/s/^# \{0,1\}//p' "$0" >&2 && exit 2 ;;
  esac
  shift
done
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
here=tests/benchmarks/clients
port="${RAFTQUEUE_BENCHMARK_PORT:-26450}"
packages=(python=3.13 redis-server=8.8.0 celery=5.6.3 kombu=5.6.2 redis-py=7.4.0 aiohttp=3.14.3 httpx=0.28.1)
cache="$PWD/out/benchmarks/clients-$({ echo "${packages[*]}" && cat $here/node/package-lock.json; } | cksum | cut -d' ' -f1)"
log="$scratch/build.log"
pids=()

clean_up() { for ((i = ${#pids[@]} - 1; i >= 0; i--)); do stop_process "${pids[i]}"; done; }

install_peers() {
  [ ! -e "$cache/installed" ] || return 0
  rm -rf "$cache" && mkdir -p "$cache" && cp $here/node/package{,-lock}.json "$cache" &&
    npm ci --prefix "$cache" --no-audit --no-fund --ignore-scripts &&
    micromamba create -y -q -p "$cache/conda" --override-channels -c conda-forge "${packages[@]}" &&
    touch "$cache/installed"
}

build_clients() { # build_clients NAME SOURCE-DIRECTORY: builds the same programs against the clients of that source tree
  local target="$scratch/$1"
  "$2/tests/scripts/typescript-client.sh" "$target" && cp $here/node/*.mjs "$target" &&
    cp -r "$2/clients/python/src" "$target/python" &&
    dotnet publish $here/dotnet -c Release -v q -nologo -o "$target/dotnet" --artifacts-path "$target/artifacts" \
      -p:ClientProject="$2/src/RaftQueue.Client/RaftQueue.Client.csproj"
}

start_redis() { # start_redis APPENDFSYNC PORT
  mkdir "$scratch/redis-$1"
  "$cache/conda/bin/redis-server" --bind 127.0.0.1 --port "$2" --dir "$scratch/redis-$1" --save "" \
    --appendonly yes --appendfsync "$1" >"$scratch/redis-$1.log" 2>&1 &
  pids+=($!)
  await 30 grep -qs "Ready to accept" "$scratch/redis-$1.log" || abort "Redis starts" "$scratch/redis-$1.log"
}

measure() {
  "$cache/conda/bin/python" -B $here/driver.py --scratch "$scratch" --port "$port" "${options[@]}" &
  pids+=($!)
  wait $!
}

install_peers >"$log" 2>&1 || abort "BullMQ, Celery and Redis are installed" "$log"
mkdir "$scratch/peers" && cp $here/node/*.mjs "$scratch/peers" && ln -s "$cache/node_modules" "$scratch/peers"
build_clients current "$PWD" >"$log" 2>&1 || abort "the clients build" "$log"
if [ -n "$earlier" ]; then
  options+=(--earlier "$earlier")
  mkdir "$scratch/source"
  { git archive "$earlier" | tar -x -C "$scratch/source" && build_clients earlier "$scratch/source"; } \
    >"$log" 2>&1 || abort "the clients of $earlier build" "$log"
fi
publish "$scratch/bin"

"$scratch/bin/raftqueue" dev --port "$port" --data "$scratch/data" >"$scratch/nodes.log" 2>&1 &
pids+=($!)
await 60 grep -qs "nodes ready" "$scratch/nodes.log" || abort "three nodes start" "$scratch/nodes.log"
start_redis always $((port + 3))
start_redis everysec $((port + 4))
"$cache/conda/bin/redis-server" --version | cut -d' ' -f1-3
check "every job completes, and the checked targets are met" measure
finish
