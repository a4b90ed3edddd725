#!/usr/bin/env bash
# Compares the lifecycle throughput of the working tree with an earlier build, on the real cores and on emulated ones
# (slowcores.c). Each figure is the median of three rounds in turn, with 36 connections and four queues.
#
# Usage: cores.sh DIRECTORY-OF-THE-EARLIER-BUILD. Needs gcc, takes four minutes, and uses ports 25900 to 27000 on 127.0.0.1.
earlier="$(realpath "${1:?Specify the directory of the earlier build.}")"
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
queues=(billing north mail east) # these names hash to shards 0 to 3 of four
declare -A port=([earlier]=25900 [current]=25950)
pids=()

clean_up() {
  for pid in "${pids[@]}"; do stop_process "$pid"; done
  pids=()
  rm -rf "$scratch"/*-data "$scratch"/*.rates
}

run() { # run BUILD ARGUMENT…
  local first="${port[$1]}" host=http://127.0.0.1
  "$scratch/$1/raftqueue" "${@:2}" --server "$host:$first,$host:$((first + 1)),$host:$((first + 2))"
}

start() { # start BUILD SHARDS [VARIABLE=VALUE…]
  rm -f "$scratch/$1.log"
  env RaftQueue__Shards="$2" "${@:3}" "$scratch/$1/raftqueue" dev --port "${port[$1]}" --data "$scratch/$1-data" \
    >"$scratch/$1.log" 2>&1 &
  pids+=($!)
  await 90 grep -qs "nodes ready" "$scratch/$1.log" || abort "three nodes start" "$scratch/$1.log"
  for ((shard = 0; shard < $2; shard++)); do
    run "$1" cluster leader $((shard % 3 + 1)) --shard "$shard" >"$scratch/leader.log" 2>&1 ||
      abort "the leaders are spread" "$scratch/leader.log"
  done
}

load() { # load BUILD BATCH SECONDS: prints jobs per second
  local each loads=()
  for each in "${queues[@]}"; do
    run "$1" bench cycle --queue "$each" --connections 9 --batch "$2" --seconds "$3" --json \
      >"$scratch/load-$each" 2>"$scratch/progress-$each" &
    loads+=($!)
  done
  for each in "${loads[@]}"; do wait "$each" || return 1; done
  grep -oh '"jobsPerSecond":[0-9.]*' "$scratch"/load-* | awk -F: '{ all += $2 } END { printf "%.0f\n", all }'
}

median() { sort -g "$scratch/$1.rates" | sed -n 2p; }

compare() { # compare TITLE TARGET SHARDS BATCH SECONDS [VARIABLE=VALUE…]
  local build ratio
  for build in earlier current; do start "$build" "$3" "${@:6}"; done
  for _ in 1 2 3; do
    for build in earlier current; do load "$build" "$4" "$5" >>"$scratch/$build.rates" || abort "the load runs"; done
  done
  ratio="$(awk "BEGIN { printf \"%.2f\", $(median current) / $(median earlier) }")"
  check "$1: $(median current) against $(median earlier) jobs/s, $ratio times (target $2)" awk "BEGIN { exit $ratio < $2 }"
  clean_up
}

publish "$scratch/current"
ln -s "$earlier" "$scratch/earlier"
gcc -shared -fPIC -O2 -Wall -o "$scratch/slowcores.so" tests/benchmarks/scale/slowcores.c || abort "slowcores.c compiles"
compare "one shard" 0.95 1 1 5
compare "four shards" 0.95 4 1 5
compare "four shards, batches of 100" 0.95 4 100 3
compare "four shards, batches of 100, emulated cores" 2.5 4 100 8 \
  LD_PRELOAD="$scratch/slowcores.so" SLOW=25 DOTNET_PROCESSOR_COUNT=8 RaftQueue__ElectionTimeoutMs=5000
finish
