#!/usr/bin/env bash
# Checks that the failover suite detects bugs with generated workloads: one in a node, and two in the .NET worker. Ends with
# "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
suite=jepsen-style-tests/faults/failover
application="$suite/application/dotnet"

detects() { # detects PROMISE OPTION…
  TMPDIR="$scratch" "$suite/run.sh" "${@:2}" >"$scratch/run" 2>&1
  grep -m 1 "^FAILED: $1" "$scratch/run" | cut -c 9-400
}

is_shrunk() { grep -E '^to replay: .* --workload "[0-9]+ changes" --schedule "[^;]*"$' "$scratch/run"; }

keeps_only_the_first_data() { [ "$(find "$scratch"/*/run*/node1 -maxdepth 0 | grep -cv /run1/)" -eq 0 ]; }

on_failure() { tail -30 "$scratch/run"; }

for project in src/RaftQueue "$application"; do
  jepsen-style-tests/mutants/build.sh "$project" >"$scratch/build" 2>&1 || abort "the mutant build succeeds" "$scratch/build"
done
# These faults are fixed, because a generated change of leader often crashes this mutant before the checkers see its history.
schedule="after 1s kill followers for 1.5s$(printf '; after 4s kill followers for 1.5s%.0s' {1..5})"
RAFTQUEUE_MUTANT=CutOffLeaderCommits check "a node that confirms before it replicates is detected" \
  detects "A write is confirmed only when a majority" --shrink 0 --schedule "$schedule" \
  --program out/mutants/src/RaftQueue/bin/Mutants/net11.0/raftqueue
worker=(--application "'$PWD/out/mutants/$application/bin/Mutants/net11.0/RaftQueue.Failover.Application'")
RAFTQUEUE_WORKER_MUTANT=AckBeforeHandlerEnds check "a worker that acks before its handler ends is detected" \
  detects "A job succeeds only when its handler has finished" --shrink 0 --seconds 10 "${worker[@]}"
RAFTQUEUE_WORKER_MUTANT=AckBatchBackwards check "the backward acks of an ordered batch are detected" \
  detects "The follow-up jobs of an ordered batch" --seconds 20 "${worker[@]}"
check "they are shrunk to one group and at most one fault" is_shrunk
check "shrinking keeps the nodes' data of the first run only" keeps_only_the_first_data
finish
