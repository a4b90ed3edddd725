#!/usr/bin/env bash
# Runs the same load, faults and checkers against RaftQueue and against RaftQueue's job store on DotNext.Net.Cluster. Prints one
# table, which README.md explains. The suite fails only if RaftQueue violates a property or a scenario could not be run.
#
#   tests/benchmarks/competitors/dotnext/run.sh [--version 6.12.2] [--only SCENARIO] [--unmodified] [--rounds 5] [--port 21000]
#
# --version selects another release of DotNext.Net.Cluster. --only runs one scenario: five-nodes or snapshots.
# --unmodified omits the code that makes DotNext's followers flush before they acknowledge. --rounds sets how often each fault
# of the three-node clusters is injected (a busy machine runs fewer rounds), or the number of trials of --only five-nodes.
# Uses 200 ports on 127.0.0.1, starting at --port. Takes about 10 minutes and ends with "N passed, N failed".
set -uom pipefail # -m gives the comparison its own process group, so that all nodes can be killed with it
case "${1:-}" in -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
cd "$(dirname "$0")" || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

version=""
only=all
unmodified=false
rounds=5
port=21000
while [ $# -gt 0 ]; do
  case "$1" in
    --version) version="$2"; shift ;;
    --only) only="$2"; shift ;;
    --unmodified) unmodified=true ;;
    --rounds) rounds="$2"; shift ;;
    --port) port="$2"; shift ;;
    *) echo "unknown option $1; see --help" >&2 && exit 2 ;;
  esac
  shift
done
case "$only" in all | five-nodes | snapshots) ;; *) echo "unknown scenario $only; see --help" >&2 && exit 2 ;; esac

work="$(mktemp -d)"
comparison=""
clean_up() {
  trap '' INT TERM
  [ -z "$comparison" ] || kill -9 -- "-$comparison" 2>/dev/null
  rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

echo "building"
if ! { dotnet publish -c Release -v q -nologo -o "$work/program" ${version:+"-p:DotNextVersion=$version"} \
  && dotnet publish ../../../../src/RaftQueue -c Release -v q -nologo -o "$work/raftqueue"; } >"$work/build" 2>&1; then
  tail -20 "$work/build"
  echo "0 passed, 1 failed"
  exit 1
fi
"$work/program/RaftQueue.PeerOnDotNext" "$work/raftqueue/raftqueue" "$work" "$port" "$rounds" "$unmodified" "$only" &
comparison=$!
wait "$comparison"
