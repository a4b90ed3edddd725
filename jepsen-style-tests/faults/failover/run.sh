#!/usr/bin/env bash
# Repeatedly removes the leader of a real three-process cluster with kill -9, SIGTERM or SIGSTOP. Measures how long it takes until
# enqueues are confirmed again and until the node is back, and eight restarts with a million jobs. Times are printed but not
# checked; a missing confirmed job is a failure. Then clients run a mixed load against all nodes while nodes are killed, paused
# or out of capacity for new work. The simulator's checkers (../../Checkers) check the history and every node's jobs and log.
#
# Options: --trials N (20), --waiting N (1000000), --faults N (20) for the checked run; 0 skips that part.
# Also --seed N and --port N. In CI, the default is a short run. With --native, the nodes run the native executable that is
# shipped, which takes minutes to build and needs a C compiler. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
[ $# -gt 0 ] || [ "${CI:-}" != true ] || set -- --trials 3 --waiting 0 --faults 10
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept
build=ordinary
[[ " $* " != *" --native "* ]] || build=native
echo "building the suite and the $build program"
{ ../../../tests/scripts/build.sh . && ../../../tests/scripts/publish.sh "$work/program" "$build"; } \
  >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
bin/Release/net10.0/RaftQueue.Failover "$work/program/raftqueue" "$work" "$@"
