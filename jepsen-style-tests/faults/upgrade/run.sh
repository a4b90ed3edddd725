#!/usr/bin/env bash
# Upgrades a three-process cluster, one node at a time, while the .NET client enqueues and works on jobs. Each release leads the
# other and sends it its state, a node is rolled back and forward, and the cluster version is raised. Only then is the new
# version's command accepted. No job may be lost or duplicated, no call of the client may fail, and a token must stay valid.
#
# The new release is the working tree with the test-only cluster version. The previous release is the working tree without it, or
# the executable in the directory RAFTQUEUE_BASELINE. Uses ports 18601 to 18603 and 19601 to 19603 on 127.0.0.1. Ends with
# "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept
{
  ../../../tests/scripts/build.sh . && ../../../tests/scripts/publish.sh "$work/current"
} >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
cat >"$work/next" <<EOF
#!/bin/sh
exec env RAFTQUEUE_TEST_NEXT_VERSION=make-my-data-unreadable "$work/current/raftqueue" "\$@"
EOF
chmod +x "$work/next"
bin/Release/net10.0/RaftQueue.Upgrade "${RAFTQUEUE_BASELINE:-$work/current}/raftqueue" "$work/next" "$work"
