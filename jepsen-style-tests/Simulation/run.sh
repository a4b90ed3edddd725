#!/usr/bin/env bash
# Injects random faults into whole clusters in virtual time. Always runs the seeds that once failed, seeds 1 to 50, and 50 runs
# that FsCheck generates, and per minute, four clusters whose disks and links stay slow, and eight cases each of bounded
# waiting and of messages to jobs. Then runs new seeds until the time budget is spent.
# Prints each failure with the command that replays it.
# Usage: run.sh [MINUTES], by default 10. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
minutes="${1:-10}"

abort() { # abort REASON
  printf 'FAILED  %s\n0 passed, 1 failed\n' "$1"
  exit 1
}

echo "building the simulator"
../../tests/scripts/build.sh . >/dev/null || abort "the simulator does not build"
# The first seed is a hash of the sources: every change gets new seeds, and testing the same sources again repeats them.
first="$(find ../../src . ../Checkers ../../tests/RaftQueue.TestKit -name '*.cs' -not -path '*/obj/*' -not -path '*/bin/*' -print0 |
  LC_ALL=C sort -z | xargs -0 cat | sha256sum | cut -c1-12)"
limit=$((minutes + 30))
timeout --foreground "${limit}m" dotnet bin/Release/net10.0/RaftQueue.Simulation.dll \
  --corpus seeds.txt --fixed 50 --property 50 --slow "$((4 * minutes))" --waiting "$((8 * minutes))" \
  --messages "$((8 * minutes))" --replay "$((16#$first))" --minutes "$minutes" --first "$((16#$first))"
code=$?
[ "$code" -ne 124 ] || abort "the simulation did not finish within $limit minutes"
exit "$code"
