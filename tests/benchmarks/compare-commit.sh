#!/usr/bin/env bash
# Compares the working tree with an earlier commit: startup, memory, throughput when cold and when warm, and the .NET client.
# The two builds take turns in every round, because the speed of a machine drifts. Prints each round, then a table of medians.
#
# Usage: compare-commit.sh COMMIT [ROUNDS [steps | turns]], with a COMMIT from 1.0.0 on, and by default 3 rounds. With `steps`, it
# measures steps instead, and with `turns` steps that are each followed by a sleep. Both need python3-aiohttp.
# The working tree's `raftqueue bench` generates the load for both builds. RAFTQUEUE_EARLIER names a directory with a build of
# COMMIT, which saves building it. Takes about 10 minutes after the builds, and uses ports 26100 to 27300 on 127.0.0.1.
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
commit="${1:?usage: compare-commit.sh COMMIT [ROUNDS [steps | turns]]}"
rounds="${2:-3}"
subject="${3:-}"
warm_up_seconds=40 # an ordinary build needs this long for its JIT compiler on two cores
declare -A port=([earlier]=26100 [current]=26200) cluster=()
[[ $subject =~ ^(steps|turns)?$ ]] || abort "the third argument is 'steps' or 'turns'"

clean_up() { for build in "${!cluster[@]}"; do stop "$build"; done; }

build_programs() {
  mkdir "$scratch/source" && git archive "$commit" | tar -x -C "$scratch/source" || return 1
  RAFTQUEUE_PUBLISHED="${RAFTQUEUE_EARLIER:-}" \
    tests/scripts/with-sdk.sh "$scratch/source" tests/scripts/publish.sh "$scratch/earlier" || return 1
  tests/scripts/publish.sh "$scratch/current" || return 1
  [ -z "$subject" ] || return 0
  # The same workload is compiled against each commit's client.
  dotnet publish tests/benchmarks/lifecycle -c Release -v q -nologo -o "$scratch/earlier-client" \
    --artifacts-path "$scratch/artifacts" -p:ClientProject="$scratch/source/src/RaftQueue.Client/RaftQueue.Client.csproj" &&
    dotnet publish tests/benchmarks/lifecycle -c Release -v q -nologo -o "$scratch/current-client" &&
    dotnet publish tests/benchmarks/micro -c Release -v q -nologo -o "$scratch/micro"
}

start() { # start BUILD [NODES]
  "$scratch/$1/raftqueue" dev --nodes "${2:-3}" --port "${port[$1]}" --data "$scratch/$1-data" >"$scratch/$1.log" 2>&1 &
  cluster[$1]=$!
  await 60 grep -qsE "nodes? ready" "$scratch/$1.log" || abort "the nodes start" "$scratch/$1.log"
}

stop() { # stop BUILD
  stop_process "${cluster[$1]}"
  unset "cluster[$1]"
  rm -rf "$scratch/$1-data" "$scratch/$1.log"
}

servers() { echo "http://127.0.0.1:${port[$1]},http://127.0.0.1:$((port[$1] + 1)),http://127.0.0.1:$((port[$1] + 2))"; }

node_files() { pgrep -P "${cluster[$1]}" | sed "s|.*|/proc/&/$2|" | xargs cat; } # node_files BUILD NAME

cpu_ms() { node_files "$1" stat | awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 } END { print ticks * 1000 / hz }'; }

resident_mib() { node_files "$1" status | awk '/^VmRSS/ { kib += $2; nodes++ } END { printf "%.1f\n", kib / nodes / 1024 }'; }

written_kb() { # written_kb BUILD: counts the process of `dev` too, which may run a single node itself
  { cat "/proc/${cluster[$1]}/io" && node_files "$1" io; } | awk '/^write_bytes/ { kb += $2 / 1000 } END { printf "%.0f\n", kb }'
}

field() { grep -o "\"$1\":[0-9.]*" | cut -d: -f2; } # field NAME: prints the value of a JSON field

cycle() { # cycle BUILD BATCH SECONDS: prints jobs per second
  "$scratch/current/raftqueue" bench cycle --server "$(servers "$1")" --connections 16 --batch "$2" --seconds "$3" --json \
    2>"$scratch/bench.log" | field jobsPerSecond
}

latency_us() { # latency_us BUILD: prints the median latency of an enqueue when only one request is in flight
  "$scratch/current/raftqueue" bench cycle --server "$(servers "$1")" --seconds 3 --json 2>"$scratch/bench.log" |
    field p50Ms | awk 'NR == 1 { print $1 * 1000 }'
}

record() { # record MEASUREMENT BUILD VALUE
  [ -n "$3" ] || abort "$1 is measured for the $2 build" "$scratch/bench.log"
  echo "$3" >>"$scratch/$1.$2"
  echo "round $round  $2  $1  $3"
}

measure_cold() { # measure_cold BUILD
  start "$1"
  record start "$1" "$(cpu_ms "$1")"
  record cold "$1" "$(cycle "$1" 1 5)"
  stop "$1"
  start "$1"
  sleep 3
  record idle "$1" "$(resident_mib "$1")"
  stop "$1"
}

measure_client() { # measure_client BUILD
  "$scratch/$1-client/RaftQueue.Lifecycle" "$(servers "$1")" 10 5 >"$scratch/client.json" 2>"$scratch/bench.log"
  record client "$1" "$(field jobsPerSecond <"$scratch/client.json")"
  record allocated "$1" "$(field allocatedBytesPerJob <"$scratch/client.json")"
}

measure_steps() { # measure_steps BUILD JOBS STEPS [sleep]
  local us kb before source=.
  [ "$1" = current ] || source="$scratch/source"
  start "$1" 1
  [ -z "${4:-}" ] || sleep 3 # a new node fills its spare log segments with zeros
  sync # the previous run's writes must not slow down this one
  before="$(written_kb "$1")"
  read -r us kb < <(PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$source/clients/python/src" /usr/bin/python3 \
    tests/benchmarks/steps_load.py "http://127.0.0.1:${port[$1]}" "$scratch/$1-data" "${@:2}" 2>"$scratch/bench.log")
  record "time-$3" "$1" "$us"
  record "log-$3" "$1" "$kb"
  record "disk-$3" "$1" "$(($(written_kb "$1") - before))"
  stop "$1"
}

median() { sort -g | sed -n "$(((rounds + 1) / 2))p"; }

row() { # row MEASUREMENT TITLE
  local ratios
  ratios="$(paste "$scratch/$1.current" "$scratch/$1.earlier" | awk '{ printf "%.3f\n", $1 / $2 }')"
  printf '| %s | %.0f | %.0f | %s (%s) |\n' "$2" "$(median <"$scratch/$1.earlier")" "$(median <"$scratch/$1.current")" \
    "$(median <<<"$ratios")" "$(paste -sd ' ' <<<"$ratios")"
}

heading() { printf '\n| Measurement | %s | Working tree | Ratio (each round) |\n| --- | --- | --- | --- |\n' "$commit"; }

build_programs >"$scratch/build.log" 2>&1 || abort "both builds succeed" "$scratch/build.log"
if [ "$subject" = turns ]; then
  for round in $(seq "$rounds"); do
    for build in earlier current; do measure_steps "$build" 1 500 sleep; done
  done
  heading
  row disk-500 "Written to disk for 500 turns of a 1 KB step and a sleep (KB)"
  row log-500 "Log written for those turns (KB)"
  row time-500 "Time for those turns (µs)"
  rm -rf "$scratch"
  exit
fi
if [ "$subject" = steps ]; then
  for round in $(seq "$rounds"); do
    for build in earlier current; do measure_steps "$build" 200 10; done
  done
  for round in $(seq "$rounds"); do
    for build in earlier current; do measure_steps "$build" 1 800; done
  done
  heading
  row log-800 "Log written for 800 steps of 1 KB (KB)"
  row time-800 "Time for those steps (µs)"
  row time-10 "Time for 10 steps (µs)"
  rm -rf "$scratch"
  exit
fi
for round in $(seq "$rounds"); do
  for build in earlier current; do measure_cold "$build"; done
done
for build in earlier current; do
  start "$build"
  { cycle "$build" 1 "$warm_up_seconds" && cycle "$build" 100 5; } >/dev/null
done
for round in $(seq "$rounds"); do
  for build in earlier current; do record single "$build" "$(cycle "$build" 1 5)"; done
  for build in earlier current; do record batch "$build" "$(cycle "$build" 100 5)"; done
  for build in earlier current; do record latency "$build" "$(latency_us "$build")"; done
done
for round in $(seq "$rounds"); do
  for build in earlier current; do measure_client "$build"; done
done
clean_up

heading
row cold "Lifecycle in a new cluster's first five seconds, one job per request (jobs/s)"
row start "CPU time of three nodes from start to ready (ms)"
row idle "Resident memory of an idle node (MiB)"
row single "Warm lifecycle, one job per request (jobs/s)"
row batch "Warm lifecycle in batches of 100 (jobs/s)"
row latency "Median latency of a single enqueue (µs)"
row client "Warm lifecycle through the .NET client, 1,000 concurrent calls (jobs/s)"
row allocated "Memory that the .NET client allocates per job (bytes)"
printf '\nPages per job in the working tree:\n'
"$scratch/micro/RaftQueue.Benchmarks" size
rm -rf "$scratch"
