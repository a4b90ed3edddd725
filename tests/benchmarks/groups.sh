#!/usr/bin/env bash
# Compares the working tree with an earlier commit, first without groups and then on queues with 100,000 active groups. The two
# builds take turns in every round, because the speed of a machine drifts. Prints each round, then a table of medians.
#
# Usage: groups.sh COMMIT [ROUNDS], with a COMMIT from 1.0.0 on, and by default 5 rounds. RAFTQUEUE_EARLIER
# and RAFTQUEUE_PUBLISHED name directories with builds of COMMIT and of the working tree, which saves building them. Takes about 3
# minutes after the builds, and uses ports 26500 to 27512 on 127.0.0.1.
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
commit="${1:?usage: groups.sh COMMIT [ROUNDS]}"
rounds="${2:-5}"
groups=100000
declare -A port=([earlier]=26500 [current]=26510) cluster=()

clean_up() { for build in "${!cluster[@]}"; do stop_process "${cluster[$build]}" && unset "cluster[$build]"; done; }

build_programs() {
  mkdir "$scratch/source" && git archive "$commit" | tar -x -C "$scratch/source" &&
    RAFTQUEUE_PUBLISHED="${RAFTQUEUE_EARLIER:-}" \
      tests/scripts/with-sdk.sh "$scratch/source" tests/scripts/publish.sh "$scratch/earlier" &&
    tests/scripts/publish.sh "$scratch/current"
}

start() { # start BUILD
  "$scratch/$1/raftqueue" dev --port "${port[$1]}" --data "$scratch/$1-data" >"$scratch/$1.log" 2>&1 &
  cluster[$1]=$!
  await 60 grep -qs "nodes ready" "$scratch/$1.log" || abort "three nodes start" "$scratch/$1.log"
}

cpu_us() { # cpu_us BUILD: prints the CPU time that the build's three nodes have used
  pgrep -P "${cluster[$1]}" | sed 's|.*|/proc/&/stat|' | xargs cat |
    awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 } END { printf "%.0f\n", ticks * 1e6 / hz }'
}

plain() { # plain BUILD JOBS BATCH: prints jobs per second
  "$scratch/current/raftqueue" bench cycle --server "http://127.0.0.1:${port[$1]}" --connections 16 --jobs "$2" --batch "$3" --json |
    grep -o '"jobsPerSecond":[0-9.]*' | cut -d: -f2
}

grouped() { # grouped BUILD JOBS GROUP_CONCURRENCY [fill]: prints jobs per second
  python3 tests/benchmarks/groups_load.py "${port[$1]}" "$groups" "$3" "$2" "${4:-cycle}"
}

measure() { # measure LOAD JOBS ARGUMENT
  local round build before rate cpu order=(earlier current)
  for round in $(seq "$rounds"); do
    for build in "${order[@]}"; do
      before="$(cpu_us "$build")"
      rate="$("$1" "$build" "$2" "$3" 2>"$scratch/load.log")" && [ -n "$rate" ] || abort "the load runs" "$scratch/load.log"
      cpu="$(awk -v us="$(($(cpu_us "$build") - before))" -v jobs="$2" 'BEGIN { printf "%.1f", us / jobs }')"
      echo "$rate" >>"$scratch/$1-$3.rate.$build"
      echo "$cpu" >>"$scratch/$1-$3.cpu.$build"
      echo "round $round  $build  $1 $3  $rate jobs/s  $cpu µs of CPU per job"
    done
    order=("${order[1]}" "${order[0]}")
  done
}

median() { sort -g | sed -n "$(((rounds + 1) / 2))p"; }

ratios() { paste "$scratch/$1.current" "$scratch/$1.earlier" | awk '{ printf "%.2f\n", $1 / $2 }'; }

row() { # row MEASUREMENT TITLE
  printf '| %s | %.0f | %.0f | %s (%s) | %s |\n' "$2" "$(median <"$scratch/$1.rate.earlier")" \
    "$(median <"$scratch/$1.rate.current")" "$(ratios "$1.rate" | median)" "$(ratios "$1.rate" | paste -sd ' ')" \
    "$(ratios "$1.cpu" | median)"
}

build_programs >"$scratch/build.log" 2>&1 || abort "both builds succeed" "$scratch/build.log"
for build in earlier current; do start "$build"; done
measure plain 20000 1
measure plain 200000 100
for concurrency in 1 1000; do
  for build in earlier current; do
    grouped "$build" $((3 * groups)) "$concurrency" fill >"$scratch/load.log" 2>&1 || abort "the queue is filled" "$scratch/load.log"
  done
  measure grouped $((2 * groups)) "$concurrency"
done
clean_up

printf '\n| Load | %s (jobs/s) | Working tree (jobs/s) | Ratio (each round) | Ratio of CPU time per job |\n' "$commit"
echo '| --- | --- | --- | --- | --- |'
row plain-1 "No groups, one job per request"
row plain-100 "No groups, batches of 100"
row grouped-1 "100,000 groups, groupConcurrency 1, batches of 100"
row grouped-1000 "100,000 groups, groupConcurrency 1,000, batches of 100"
rm -rf "$scratch"
