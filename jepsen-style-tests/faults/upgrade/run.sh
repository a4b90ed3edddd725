#!/usr/bin/env bash
# Upgrades a three-process cluster from the previous release (build-baseline.sh) to the working tree, one node at a time, while
# the .NET client enqueues and works on jobs. Each release leads the other and sends it its state, a node is rolled back and
# forward, and the cluster version is raised. Only then can a token be created, and every node must enforce it until it is
# revoked. No job may be lost or duplicated, and no call of the client may fail.
#
# RAFTQUEUE_BASELINE names a directory with a build of the previous release, which saves building it. Uses ports 18601 to 18603
# and 19601 to 19603 on 127.0.0.1. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
{
  dotnet build -c Release -v q -nologo RaftQueue.Upgrade.csproj && ../../../tests/scripts/publish.sh "$work/current" &&
    { [ -n "${RAFTQUEUE_BASELINE:-}" ] || ./build-baseline.sh "$work/baseline"; }
} >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
bin/Release/net10.0/RaftQueue.Upgrade "${RAFTQUEUE_BASELINE:-$work/baseline}/raftqueue" "$work/current/raftqueue" "$work"
