#!/usr/bin/env bash
# Runs real three-process clusters with a small memory budget. First comes a heavy but ordinary load, with 1 shard and with 16:
# each node's peak memory must stay within its budget plus the overhead documented in docs/operations/configuration.md. Then
# thousands of hostile connections attack the nodes, which must survive, keep serving well-behaved clients, shut down cleanly and
# retain every confirmed job. Last, one team opens 2,000 connections that do not read, and the node must serve another team
# within the same overhead.
#
# Options: --port N, --seconds N (10 per load), --budget N (64 MiB), --only-unread. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap '[ $? -eq 1 ] || rm -rf "$work"' EXIT # the logs of a failed run are kept
{ ../../../tests/scripts/build.sh . && ../../../tests/scripts/publish.sh "$work/program"; } \
  >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
bin/Release/net11.0/RaftQueue.Memory "$work/program/raftqueue" "$work" "$@"
