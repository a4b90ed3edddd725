#!/usr/bin/env bash
# Real clusters of three processes with a small memory budget. First ordinary heavy work, with one shard and with 16: the most memory that a
# node took must be within its budget and what docs/operations/configuration.md grants beside it. Then a hostile crowd of thousands of connections: the nodes
# must live, serve well-behaved clients meanwhile, stop in order and have every job that was confirmed.
# Options: --port N, --seconds N (10, of each load), --budget N (64, in MiB). Ends with one line "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
for project in ../../../src/RaftQueue RaftQueue.Memory.csproj; do
  dotnet build -c Release -v q -nologo "$project" >"$work/build" 2>&1 || { cat "$work/build"; echo "0 passed, 1 failed"; exit 1; }
done
bin/Release/net10.0/RaftQueue.Memory ../../../src/RaftQueue/bin/Release/net10.0/raftqueue "$work" "$@"
