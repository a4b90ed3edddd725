#!/usr/bin/env bash
# Injects random faults into whole clusters in virtual time. Runs the seeds that once failed, and then SEEDS fresh ones. For every
# 100 of those, it adds 20 runs that FsCheck generates, four clusters whose disks and links stay slow, and eight cases each of
# bounded waiting and of messages to jobs. Prints each failure with the command that replays it.
# Usage: run.sh [SEEDS], by default 100, which take about three minutes on two cores. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
seeds="${1:-100}"
[[ "$seeds" =~ ^[1-9][0-9]*$ ]] || { echo "usage: run.sh [SEEDS]" >&2 && exit 2; }
hundreds=$(((seeds + 99) / 100))

abort() { # abort REASON
  printf 'FAILED  %s\n0 passed, 1 failed\n' "$1"
  exit 1
}

echo "building the simulator"
../../tests/scripts/build.sh . >/dev/null || abort "the simulator does not build"
# The first seed is a hash of the sources: every change gets new seeds, and testing the same sources again repeats them.
first="$(find ../../src . ../Checkers ../../tests/RaftQueue.TestKit -name '*.cs' -not -path '*/obj/*' -not -path '*/bin/*' -print0 |
  LC_ALL=C sort -z | xargs -0 cat | sha256sum | cut -c1-12)"
limit=$((10 * hundreds + 30))
timeout --foreground "${limit}m" dotnet bin/Release/net11.0/RaftQueue.Simulation.dll \
  --corpus seeds.txt --property "$((20 * hundreds))" --slow "$((4 * hundreds))" --waiting "$((8 * hundreds))" \
  --messages "$((8 * hundreds))" --replay "$((16#$first))" --seeds "$seeds" --first "$((16#$first))"
code=$?
[ "$code" -ne 124 ] || abort "the simulation did not finish within $limit minutes"
exit "$code"
