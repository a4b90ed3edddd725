#!/usr/bin/env bash
# Would the partition suite notice a mistake? Runs it on nodes that have one, and passes when its judge names the property that this breaks.
# Ends with "N passed, N failed". With the name of any mistake (jepsen-style-tests/mutants/Mutant.cs) and options of the partition suite it
# only runs that, so that you see what is found:
#
#   jepsen-style-tests/mutants/partition.sh [MISTAKE [--seconds 60 …]]
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh

run() { # run MISTAKE OPTION…
  RAFTQUEUE_MUTANT="$1" jepsen-style-tests/faults/partition/run.sh --program out/mutants/src/RaftQueue/bin/Mutants/net10.0/raftqueue "${@:2}"
}

finds() { # finds PROPERTY MISTAKE
  run "$2" --schedule "after 1s cut leader for 4s; after 6s cut leader for 2s; after 4s cut leader for 2s" >"$scratch/run" 2>&1
  grep -m 1 "^FAILED: $1:" "$scratch/run" | cut -c 9-400
}

tell_more() { tail -20 "$scratch/run"; }

jepsen-style-tests/mutants/build.sh src/RaftQueue >"$scratch/build" 2>&1 || give_up "nodes with mistakes are built" "$scratch/build"
if [ $# -gt 0 ]; then
  rm -rf "$scratch"
  run "$@"
  exit
fi
check "a leader that is cut off goes on answering reads: a stale read is found" finds P6 CutOffLeaderReads
check "a leader that is cut off goes on giving leases: two at once are found" finds P2 CutOffLeaderCommits
finish
