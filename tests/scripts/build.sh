#!/usr/bin/env bash
# Builds a project in the Release configuration, unless .ci/run has built it already and set RAFTQUEUE_BUILT. Even a build with
# nothing to do takes seconds, and two builds at the same time would write to the same files.
#
# Usage: build.sh PROJECT-DIRECTORY
set -euo pipefail
[ -n "${RAFTQUEUE_BUILT:-}" ] || exec dotnet build "$1" -c Release -v q -nologo
project="$(basename "$1"/*.csproj)"
grep -q "[\\/]$project\"" "$(dirname "$0")/../../RaftQueue.sln" ||
  { echo "$project is not in the solution, so .ci/run has not built it" >&2 && exit 1; }
