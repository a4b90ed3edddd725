#!/usr/bin/env bash
# Measures what replication and fsync cost: three nodes with quorum-fsync, three with quorum-memory, and a single node. The speed
# of a machine drifts, so they take turns in every round, each time as a new cluster. Prints the table in docs/use-cases.md, with
# the median and the range of the rounds.
#
# Usage: durability.sh [ROUNDS [--seconds S | --jobs N]], by default 5 rounds and 2.5 seconds for each load. That takes about
# three minutes after the native build (see tests/scripts/publish.sh). Needs jq. The data is in TMPDIR, which must be on the disk
# to measure. Uses six ports on 127.0.0.1, beginning with RAFTQUEUE_DURABILITY_PORT or 26500.
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
rounds="${1:-5}"
length=("${2:---seconds}" "${3:-2.5}")
port="${RAFTQUEUE_DURABILITY_PORT:-26500}"
program="$scratch/program/raftqueue"
setups=("3 quorum-fsync" "3 quorum-memory" "1 quorum-fsync")
loads=( # TITLE|MODE|CONNECTIONS|BATCH|FIGURE
  "Latency of one enqueue (ms)|enqueue|1|1|.enqueue.p50Ms"
  "Enqueue, 64 callers (jobs/s)|enqueue|64|1|.jobsPerSecond"
  "Enqueue, lease and ack, 64 callers (jobs/s)|cycle|64|1|.jobsPerSecond"
  "The same in batches of 100, 16 callers (jobs/s)|cycle|16|100|.jobsPerSecond"
)
cluster=""

clean_up() {
  [ -z "$cluster" ] || stop_process "$cluster"
  cluster=""
  rm -rf "$scratch/data" "$scratch/dev.log"
}

measure() { # measure SETUP-INDEX: appends one figure for each load to the file LOAD-SETUP
  local nodes durability load title mode connections batch figure servers
  read -r nodes durability <<<"${setups[$1]}"
  RaftQueue__Durability="$durability" "$program" dev --nodes "$nodes" --port "$port" --peer-port $((port + 3)) \
    --data "$scratch/data" >"$scratch/dev.log" 2>&1 &
  cluster=$!
  await 60 grep -qsE "nodes? ready" "$scratch/dev.log" || abort "the cluster starts" "$scratch/dev.log"
  servers="$(seq -s , -f 'http://127.0.0.1:%.0f' "$port" $((port + nodes - 1)))"
  for load in "${!loads[@]}"; do
    IFS='|' read -r title mode connections batch figure <<<"${loads[load]}"
    "$program" bench "$mode" --server "$servers" --queue "load-$load" --connections "$connections" --batch "$batch" \
      "${length[@]}" --json >"$scratch/report" 2>"$scratch/bench.log" || abort "$title is measured" "$scratch/bench.log"
    jq -e "select(.durability == \"$durability\" and .jobs > 0) | $figure" "$scratch/report" >>"$scratch/$load-$1" ||
      abort "jobs are confirmed with $durability" "$scratch/report"
    jq -r '.rejected + .unknown | select(. > 0) | "warning: \(.) requests failed, which distorts a figure"' "$scratch/report" >&2
  done
  clean_up
}

summarize() { # summarize FILE: prints "MEDIAN (MINIMUM to MAXIMUM)"
  jq -rs 'def show: if . < 100 then . * 100 | round / 100 else pow(10; (log10 | floor) - 2) as $unit | (. / $unit | round) * $unit
      end | tostring | sub("(?<head>[0-9])(?<tail>[0-9]{3})$"; "\(.head),\(.tail)");
    sort | "\((.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2 | show) (\(first | show) to \(last | show))"' "$1"
}

publish "$scratch/program"
for round in $(seq "$rounds"); do
  echo "round $round of $rounds" >&2
  for turn in "${!setups[@]}"; do measure $(((round + turn) % ${#setups[@]})); done
  "$program" bench disk "$scratch" --seconds 0.5 --json | jq -e .p50Ms >>"$scratch/disk" || abort "the disk is measured"
done

echo '| | Three nodes, `quorum-fsync` | Three nodes, `quorum-memory` | One node, with fsync |'
echo '| --- | --- | --- | --- |'
for load in "${!loads[@]}"; do
  printf '| %s |' "${loads[load]%%|*}"
  for setup in "${!setups[@]}"; do printf ' %s |' "$(summarize "$scratch/$load-$setup")"; done
  echo
done
printf '\nOn this disk, a 4 KiB write with fdatasync took %s ms.\n' "$(summarize "$scratch/disk")"
rm -rf "$scratch"
