#!/usr/bin/env bash
# Upgrades a three-process cluster, one node at a time, while the previous release's .NET client enqueues and works on jobs. Each
# release leads the other and sends it its state, a node is rolled back and forward, and the cluster version is raised. No job may
# be lost or duplicated, no call of the client may fail, and a token must stay valid.
#
# It starts from the newest release in tests/previous-release.txt, and needs the repository's history. With --from-3, release
# 1.1.0 first creates the cluster, so that it has version 3 and must rise to 4 by itself. With --next, it starts from the working
# tree instead, and upgrades to the test-only cluster version, whose command must be accepted only afterward.
# Uses ports 18601 to 18603 and 19601 to 19603 on 127.0.0.1. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")/../../.." || exit 1
case "$*" in "" | --from-3 | --next) ;; *) echo "usage: run.sh [--from-3 | --next]" >&2 && exit 2 ;; esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
suite=jepsen-style-tests/faults/upgrade
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept

give_up() { echo "0 passed, 1 failed" && exit 1; }

build() { "$@" >"$work/build" 2>&1 || { cat "$work/build" && give_up; }; } # build COMMAND…

build tests/scripts/publish.sh "$work/current"
if [ "$*" = --next ]; then
  build tests/scripts/build.sh "$suite"
  cat >"$work/next" <<EOF
#!/bin/sh
exec env RAFTQUEUE_TEST_NEXT_VERSION=make-my-data-unreadable "$work/current/raftqueue" "\$@"
EOF
  chmod +x "$work/next"
  "$suite/bin/Release/net11.0/RaftQueue.Upgrade" "$work/current/raftqueue" "$work/next" test-only "$work"
  exit
fi

previous="$(tests/scripts/previous-release.sh program)" || give_up
founder=""
[ "$*" != --from-3 ] || founder="$(tests/scripts/previous-release.sh --version 1.1.0 program)" || give_up
build dotnet build "$suite" -c Release -v q -nologo --artifacts-path "$previous/out/upgrade" \
  -p:ClientProject="$previous/src/RaftQueue.Client/RaftQueue.Client.csproj" \
  -p:RestoreLockedMode=false -p:NuGetLockFilePath=obj/suite.lock.json
"$previous/out/upgrade/bin/RaftQueue.Upgrade/release/RaftQueue.Upgrade" \
  "$previous/out/program/raftqueue" "$work/current/raftqueue" newest "$work" ${founder:+"$founder/out/program/raftqueue"}
