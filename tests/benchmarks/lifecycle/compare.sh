#!/usr/bin/env bash
# Compares the lifecycle throughput of the working tree with an earlier commit, precisely enough to show a few percent. The speed
# of a machine drifts by more than that, so both builds run at the same time, each on a new three-node cluster in every round.
# Sharing the cores can hide part of a difference in throughput, so the nodes' CPU time per job is compared too.
#
# Usage: compare.sh COMMIT [ROUNDS], by default 20 rounds of about 12 seconds. RAFTQUEUE_PUBLISHED and RAFTQUEUE_EARLIER_PUBLISHED
# may name directories with prebuilt servers. Uses ports 26420 to 27432 on 127.0.0.1.
cd "$(dirname "$0")/../../.." || exit 1
commit="${1:?usage: compare.sh COMMIT [ROUNDS]}" rounds="${2:-20}"
. tests/scripts/suite.sh
declare -A port=([earlier]=26420 [current]=26430) cluster=()

clean_up() { for build in "${!cluster[@]}"; do stop_process "${cluster[$build]}"; unset "cluster[$build]"; done; }

start() { # start BUILD
  rm -rf "$scratch/$1-data" "$scratch/$1.log"
  "$scratch/$1/raftqueue" dev --port "${port[$1]}" --data "$scratch/$1-data" >"$scratch/$1.log" 2>&1 &
  cluster[$1]=$!
  await 60 grep -qs "nodes ready" "$scratch/$1.log" || abort "three nodes start" "$scratch/$1.log"
}

cpu_ticks() { pgrep -P "${cluster[$1]}" | sed 's|.*|/proc/&/stat|' | xargs awk '{ sum += $14 + $15 } END { print sum }'; } # BUILD

cycle() { # cycle BUILD BATCH: prints jobs per second and the nodes' CPU ticks
  local before rate
  before="$(cpu_ticks "$1")"
  rate="$("$scratch/current/raftqueue" bench cycle --server "http://127.0.0.1:${port[$1]}" --connections 16 --batch "$2" \
    --seconds 3 --json 2>>"$scratch/bench.log" | grep -o '"jobsPerSecond":[0-9.]*')" &&
    echo "${rate#*:} $(($(cpu_ticks "$1") - before))"
}

mkdir "$scratch/source"
{ git archive "$commit" | tar -x -C "$scratch/source" &&
  RAFTQUEUE_PUBLISHED="${RAFTQUEUE_EARLIER_PUBLISHED:-}" \
    tests/scripts/with-sdk.sh "$scratch/source" tests/scripts/publish.sh "$scratch/earlier"; } \
  >"$scratch/build.log" 2>&1 || abort "the server of $commit is published" "$scratch/build.log"
publish "$scratch/current"

first=earlier second=current
for round in $(seq "$rounds"); do
  start "$first" && start "$second"
  sleep 1.5 # a new cluster is still preparing its log segments
  for batch in 1 100; do
    cycle "$first" "$batch" >"$scratch/$first.result" &
    cycle "$second" "$batch" >"$scratch/$second.result" && wait $! || abort "both loads run" "$scratch/bench.log"
    echo "round $round  batch $batch  earlier $(<"$scratch/earlier.result")  current $(<"$scratch/current.result")" |
      tee -a "$scratch/rounds"
  done
  clean_up
  read -r first second <<<"$second $first"
done

printf '\n| Jobs per request | Throughput / %s (standard error) | CPU time per job / %s |\n| --- | --- | --- |\n' "$commit" "$commit"
awk '{ ratio = log($9 / $6); sum[$4] += ratio; squares[$4] += ratio ^ 2; cpu[$4] += log($10 / $7) - ratio; n[$4]++ }
  END { for (b in n) printf "| %d | %.3f (%.3f) | %.3f |\n",
    b, exp(sum[b] / n[b]), sqrt(squares[b] - sum[b] ^ 2 / n[b]) / n[b], exp(cpu[b] / n[b]) }' "$scratch/rounds" | sort
rm -rf "$scratch"
