#!/usr/bin/env bash
# Times the features through every interface of the native executable, and lists the worst first. See README.md.
#
# Usage: run.sh [--only REGEX] [--scale 1] [--rounds 1] [--seed N]. RAFTQUEUE_PUBLISHED may name a prebuilt server's directory.
set -euo pipefail
cd "$(dirname "$0")/../../.."
if [ -z "${RAFTQUEUE_PUBLISHED:-}" ]; then
  tests/scripts/publish.sh "$PWD/out/benchmarks/sweep" >&2
  export RAFTQUEUE_PUBLISHED="$PWD/out/benchmarks/sweep"
fi
tests/scripts/build.sh tests/benchmarks/sweep >&2
exec tests/benchmarks/sweep/bin/Release/RaftQueue.Sweep "$@"
