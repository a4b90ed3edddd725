#!/usr/bin/env bash
# Compares the TypeScript client with BullMQ and the Python client with Celery, and prints one table.
# README.md describes the rows. Fails if a job is not completed, or if a target is missed.
#
#   tests/benchmarks/clients/compare.sh [OPTION…]
#
#   --earlier COMMIT  also measures the server and the clients of this commit
#   --setups LIST     measures these setups in turn, out of plain,tls,secure (default: plain)
#   --no-peers        omits BullMQ and Celery
#   --rabbitmq        also measures three RabbitMQ nodes in the rows with documents
#   --quick           runs 100 jobs per row and contender, and does not check the targets
#   --seconds N       sets the length of a run (default: 1)
#   --checkpoints N   sets the length of a run with documents, in checkpoint intervals of 64 MiB (default: 4)
#   --rounds N        sets the number of rounds (default: 3)
#   --turns N         makes each round the median of N runs in turn, for a machine whose speed varies (default: 1)
#   --only REGEX      runs only the rows whose title contains a match
#
# RAFTQUEUE_PUBLISHED and RAFTQUEUE_EARLIER_PUBLISHED may name directories with prebuilt servers. Needs gcc, node, npm and
# micromamba, and installs the peers in out/benchmarks. Uses 21 ports, starting at RAFTQUEUE_BENCHMARK_PORT, and
# those 1000 higher.
earlier=""
options=()
while [ $# -gt 0 ]; do
  case "$1:${2:-}" in
    --earlier:?*) earlier="$2" && shift ;;
    --only:?* | --seconds:?* | --turns:?* | --rounds:?* | --checkpoints:?* | --setups:?*) options+=("$1" "$2") && shift ;;
    --quick:* | --rabbitmq:* | --no-peers:*) options+=("$1") ;;
    *) sed -n '2,/^earlier=/s/^# \{0,1\}//p' "$0" >&2 && exit 2 ;;
  esac
  shift
done
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/benchmarks/rabbitmq.sh
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE RAFTQUEUE_CA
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

build_typescript() { "$1/tests/scripts/typescript-client.sh" "$2"; }

build_dotnet() {
  dotnet publish "$here/dotnet" -c Release -v q -nologo -o "$2/dotnet" --artifacts-path "$(mktemp -d -p "$scratch")" \
    -p:ClientProject="$1/src/RaftQueue.Client/RaftQueue.Client.csproj"
}

checksum() { # checksum DIRECTORY PATH…: covers the names and contents of the source files
  (cd "$1" && find "${@:2}" \( -name bin -o -name obj -o -name dist -o -name node_modules \) -prune -o -type f -exec cksum {} +) |
    sort | cksum | cut -d' ' -f1
}

build_cached() { # build_cached LANGUAGE SOURCE-DIRECTORY TARGET-DIRECTORY KEY
  local build="$cache/$1-$4"
  [ -d "$build" ] || { "build_$1" "$2" "$build.$$" && mv -T "$build.$$" "$build"; } || return 1
  cp -r "$build/." "$3"
}

build_clients() { # build_clients NAME SOURCE-DIRECTORY: builds the same programs against the clients of that source tree
  local target="$scratch/$1" settings=(Directory.{Build.props,Build.targets,Packages.props} global.json)
  build_cached typescript "$2" "$target" "$(checksum "$2" clients/typescript tests/scripts/typescript-client.sh)" &&
    build_cached dotnet "$2" "$target" \
      "$(checksum "$2" src/RaftQueue.Client "${settings[@]}")-$(checksum . "$here/dotnet" "${settings[@]}")" &&
    cp $here/node/*.mjs "$target" && cp -r "$2/clients/python/src" "$target/python"
}

start_server() { # start_server NAME READY-TEXT COMMAND…: the driver delays the server's syncs through the file NAME.sync
  truncate -s 8 "$scratch/$1.sync"
  LD_PRELOAD="$scratch/slowsync.so" SLOWSYNC_CONTROL="$scratch/$1.sync" "${@:3}" >"$scratch/$1.log" 2>&1 &
  pids+=($!)
  echo $! >"$scratch/$1.pid"
  await 60 grep -qs "$2" "$scratch/$1.log" || abort "the server '$1' starts" "$scratch/$1.log"
}

start_redis() { # start_redis APPENDFSYNC PORT
  mkdir "$scratch/redis-$1"
  start_server "$1" "Ready to accept" "$cache/conda/bin/redis-server" --bind 127.0.0.1 --port "$2" --dir "$scratch/redis-$1" \
    --save "" --appendonly yes --appendfsync "$1"
}

start_rabbitmq() {
  local prefix="$PWD/out/benchmarks/rabbitmq-4.2.5"
  [ -d "$prefix/lib/rabbitmq" ] || micromamba create -y -q -p "$prefix" --override-channels -c conda-forge rabbitmq-server=4.2.5 \
    >"$log" 2>&1 || abort "RabbitMQ is installed" "$log"
  PATH="$prefix/bin:$PATH" start_rabbitmq_cluster "$prefix/lib/rabbitmq/sbin" $((port + 10))
  echo "RabbitMQ $rabbitmq_version"
}

measure() {
  "$cache/conda/bin/python" -B "$here/driver.py" --scratch "$scratch" --port "$port" "${options[@]}" &
  pids+=($!)
  wait $!
}

install_peers >"$log" 2>&1 || abort "BullMQ, Celery and Redis are installed" "$log"
mkdir "$scratch/peers" && cp $here/node/*.mjs "$scratch/peers" && ln -s "$cache/node_modules" "$scratch/peers"
gcc -shared -fPIC -O2 -Wall -o "$scratch/slowsync.so" $here/slowsync.c >"$log" 2>&1 || abort "slowsync.c compiles" "$log"
build_clients current "$PWD" >"$log" 2>&1 || abort "the clients build" "$log"
if [ -n "$earlier" ]; then
  commit="$(git rev-parse --verify --short=8 "$earlier^{commit}")" || abort "$earlier is a commit"
  options+=(--earlier "$commit")
  mkdir "$scratch/source"
  { git archive "$earlier" | tar -x -C "$scratch/source" && build_clients earlier "$scratch/source"; } \
    >"$log" 2>&1 || abort "the clients of $earlier build" "$log"
  RAFTQUEUE_PUBLISHED="${RAFTQUEUE_EARLIER_PUBLISHED:-}" \
    tests/scripts/with-sdk.sh "$scratch/source" tests/scripts/publish.sh "$scratch/earlier/bin" \
    >"$log" 2>&1 || abort "the server of $earlier is published" "$log"
fi
publish "$scratch/current/bin"

start_redis always $((port + 3))
start_redis everysec $((port + 4))
[[ " ${options[*]} " != *" --rabbitmq "* ]] || start_rabbitmq
"$cache/conda/bin/redis-server" --version | cut -d' ' -f1-3
check "every job completes, and the checked targets are met" measure
finish
