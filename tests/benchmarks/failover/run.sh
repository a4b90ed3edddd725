#!/usr/bin/env bash
# Repeatedly removes the leader of a real three-process cluster with kill -9, SIGTERM or SIGSTOP. Measures how long it takes until
# enqueues are confirmed again and until the node is back, and eight restarts with a million jobs. Times are printed but not
# checked; a missing confirmed job is a failure.
#
# Options: --trials N (20) and --waiting N (1000000), where 0 skips that part, and --port N. With --native, the nodes run the
# native executable that is shipped, which takes minutes to build and needs a C compiler. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept
build=ordinary
[[ " $* " != *" --native "* ]] || build=native
echo "building the suite and the $build program"
{ ../../scripts/build.sh . && ../../scripts/publish.sh "$work/program" "$build"; } \
  >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
bin/Release/net11.0/RaftQueue.FailoverTimes "$work/program/raftqueue" "$work" "$@"
