#!/usr/bin/env bash
# Upgrades a three-process cluster, one node at a time, while the .NET client enqueues and works on jobs. Each release leads the
# other and sends it its state, a node is rolled back and forward, and the cluster version is raised. No job may be lost
# or duplicated, no call of the client may fail, and a token must stay valid.
#
# It starts from the newest release in tests/previous-release.txt, or with --oldest from the oldest, and needs the repository's
# history. With --next, it starts from the working tree instead, and upgrades to the test-only cluster version, whose command must
# be accepted only afterward.
# Uses ports 18601 to 18603 and 19601 to 19603 on 127.0.0.1. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
case "$*" in "" | --oldest | --next) ;; *) echo "usage: run.sh [--oldest | --next]" >&2 && exit 2 ;; esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept
{
  ../../../tests/scripts/build.sh . && ../../../tests/scripts/publish.sh "$work/current"
} >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
if [ "$*" != --next ]; then
  previous="$(../../../tests/scripts/previous-release.sh "$@" program)" || { echo "0 passed, 1 failed"; exit 1; }
  bin/Release/net10.0/RaftQueue.Upgrade "$previous/out/program/raftqueue" "$work/current/raftqueue" newest "$work"
  exit
fi
cat >"$work/next" <<EOF
#!/bin/sh
exec env RAFTQUEUE_TEST_NEXT_VERSION=make-my-data-unreadable "$work/current/raftqueue" "\$@"
EOF
chmod +x "$work/next"
bin/Release/net10.0/RaftQueue.Upgrade "$work/current/raftqueue" "$work/next" test-only "$work"
