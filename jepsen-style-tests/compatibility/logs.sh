#!/usr/bin/env bash
# Simulates clusters at the previous release's cluster version, and replays their logs through the job stores of both releases. A
# different hash after any entry is a change of behavior without a gate. A mutant shows that the logs reveal a rare one.
#
# Usage: logs.sh [SEEDS [VERSION]], by default 40 seeds and that release's newest version. Needs the repository's history.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
seeds="${1:-40}"
version="${2:-}"
replay=jepsen-style-tests/compatibility/Replay
log="$scratch/build.log"

hash_logs() { # hash_logs NAME SOURCE-DIRECTORY CONFIGURATION
  tests/scripts/with-sdk.sh "$2" dotnet run --no-build -c "$3" --project "$replay" -- "$scratch/logs" >"$scratch/$1" &&
    [ -s "$scratch/$1" ]
}

differs() { # differs NAME NAME: prints the first entry of each log after which the hashes differ
  paste "$scratch/$1" "$scratch/$2" |
    awk -F '\t' '$1 != $2 { split($1, words, " "); if (!seen[words[1]]++) print "        " $1 }' | grep .
}

agrees() { hash_logs current . Release && ! differs previous current; }

# The mutant build has another root page, so it is compared with itself. The mutant's fault can violate an invariant, which ends
# its replay. That alone is no difference: a hash must differ in the entries that the mutant has applied.
reveals() { # reveals MUTANT
  hash_logs unmutated out/mutants Mutants || return
  RAFTQUEUE_MUTANT="$1" hash_logs "$1" out/mutants Mutants || echo "        the mutant's replay ended early"
  sed -i "$(($(wc -l <"$scratch/$1") + 1)),\$d" "$scratch/unmutated" "$scratch/$1"
  differs unmutated "$1"
}

newest_version() { sed -n 's/.* byte Newest = \([0-9]*\);/\1/p' "$1/src/RaftQueue.Primitives/ClusterVersions.cs"; }

on_failure() { echo "        replay: $0 $seeds $version. See \"Changing what is stored\" in docs/internals/development.md."; }

previous="$(tests/scripts/previous-release.sh)" || abort "the previous release is available"
[ -n "$version" ] || version="$(newest_version "$previous")"
mkdir -p "$previous/$replay" && cp -p "$replay"/*.cs{,proj} "$previous/$replay"
{
  tests/scripts/with-sdk.sh "$previous" dotnet build "$replay" -c Release -v q -nologo -p:RestoreLockedMode=false &&
    tests/scripts/build.sh "$replay" && tests/scripts/build.sh jepsen-style-tests/Simulation &&
    jepsen-style-tests/mutants/build.sh "$replay"
} >"$log" 2>&1 || abort "the programs build" "$log"

dotnet jepsen-style-tests/Simulation/bin/Release/net11.0/RaftQueue.Simulation.dll --fixed "$seeds" --save-logs "$scratch/logs" \
  --log-version "$version" || abort "the logs are simulated"
RAFTQUEUE_SAVE_LOGS="$scratch/logs" RAFTQUEUE_LOG_VERSION="$version" \
  dotnet test tests/RaftQueue.Jobs.Tests -c Release ${RAFTQUEUE_BUILT:+--no-build} --filter PermitLoanTests >"$log" 2>&1 &&
  ls "$scratch"/logs/loans-* >>"$log" || abort "the directed tests save logs" "$log"
hash_logs previous "$previous" Release || abort "the previous release applies every log"
check "both releases have the same hashes after each of $(wc -l <"$scratch/previous") entries" agrees
check "an ungated LateAckFinishesOtherWork changes a hash" reveals LateAckFinishesOtherWork
finish
