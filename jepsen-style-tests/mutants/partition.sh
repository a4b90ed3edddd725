#!/usr/bin/env bash
# Checks that the partition suite detects bugs: runs it against nodes with an active mutant, and passes if the checkers report the
# property that the mutant violates. Ends with "N passed, N failed". Given the name of any mutant (see Mutant.cs) and options for
# the partition suite, it runs only that mutant and shows the suite's output:
#
#   jepsen-style-tests/mutants/partition.sh [MUTANT [--seconds 60 …]]
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh

run() { # run MUTANT OPTION…
  RAFTQUEUE_MUTANT="$1" jepsen-style-tests/faults/partition/run.sh \
    --program out/mutants/src/RaftQueue/bin/Mutants/net11.0/raftqueue "${@:2}"
}

detects() { # detects PROPERTY MUTANT SHARDS [SCHEDULE]
  TMPDIR="$scratch" run "$2" --shards "$3" \
    --schedule "${4:-after 1s cut leader for 4s; after 6s cut leader for 2s; after 4s cut leader for 2s}" >"$scratch/run" 2>&1
  grep -m 1 "^FAILED: $1:" "$scratch/run" | cut -c 9-400
}

on_failure() { tail -20 "$scratch/run"; }

jepsen-style-tests/mutants/build.sh src/RaftQueue >"$scratch/build" 2>&1 || abort "the mutant build succeeds" "$scratch/build"
if [ $# -gt 0 ]; then
  rm -rf "$scratch"
  run "$@"
  exit
fi
check "a stale read is detected when a partitioned leader keeps serving reads" detects P6 CutOffLeaderReads 1
# This mutant crashes when it rejoins the cluster, and a crash before the last fault ends the run without checking its history.
check "two concurrent leases are detected when a partitioned leader keeps granting leases" \
  detects P2 CutOffLeaderCommits 1 "after 2s cut leader for 6s"
check "an early lease is detected when a job waits for only one of its dependencies" detects P15 DependentStartsEarly 4
finish
