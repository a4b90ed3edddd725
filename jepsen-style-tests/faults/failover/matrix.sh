#!/usr/bin/env bash
# Runs the failover suite with fresh seeds. The runs take turns in the three languages, on three and five nodes, and on one and
# four shards, so twelve runs cover every combination. Ends with "N passed, N failed".
#
# Usage: matrix.sh [RUNS [OPTION…]]. The default is 30 runs, and the options go to run.sh.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
languages=(dotnet python typescript)

passes() { jepsen-style-tests/faults/failover/run.sh --report "$scratch/report.html" "$@" >"$scratch/run" 2>&1; }

on_failure() { grep -E '^(FAILED|logs|to replay)' "$scratch/run" || tail -20 "$scratch/run"; }

# The soak runs this script beside the failover mutants.
two_runs_pass() {
  local first small=(jepsen-style-tests/faults/failover/run.sh --workload "2 reminders" --schedule none --shrink 0)
  # Concurrent builds would conflict, so a single run builds the programs first.
  [ -n "${RAFTQUEUE_BUILT:-}" ] || passes "${small[@]:1}" || return
  RAFTQUEUE_BUILT=true "${small[@]}" --report "$scratch/first.html" >"$scratch/run" 2>&1 &
  first=$!
  RAFTQUEUE_BUILT=true "${small[@]}" --report "$scratch/second.html" >>"$scratch/run" 2>&1 && wait "$first"
}

check "two runs at the same time use different ports" two_runs_pass
for ((run = 0; run < ${1:-30}; run++)); do
  options=(--language "${languages[run % 3]}" --nodes $((run % 2 ? 5 : 3)) --shards $((run % 4 < 2 ? 1 : 4)) --seed $((SRANDOM >> 1)))
  check "${options[*]}" passes "${options[@]}" "${@:2}"
  grep -E '^([0-9,]+ jobs;|interruption)' "$scratch/run" | sed 's/^/        /'
done
echo "fresh seeds: $run"
finish
