#!/usr/bin/env bash
# Runs an application on a real cluster while the leader, followers, all nodes and workers are killed, frozen and stopped. The
# application enqueues, schedules, deduplicates and replaces jobs, with groups, ordered batches, follow-up jobs, steps, messages,
# limits and progress reports, and an operator edits and retries jobs. Then the suite checks the promises of the guides against
# what the callers and handlers saw, and writes the report as a single HTML page.
#
#   jepsen-style-tests/faults/failover/run.sh [--language dotnet|python|typescript] [--seconds 60] [--nodes 3|5] [--shards 1|4]
#                                             [--seed N] [--workload ACTIVITIES] [--schedule FAULTS] [--shrink 10]
#                                             [--report FILE] [--port 8610] [--native] [--release VERSION]
#
# --native uses the native executable that is shipped, which takes minutes to build and needs a C compiler.
# --release uses the nodes and clients of a release in tests/previous-release.txt, from 1.1.0 on.
#
# FsCheck generates the workload and the faults from the seed. After a failure, it shrinks both for up to --shrink minutes, and
# the suite prints the broken promise, the directory of the logs, and the smallest failing scenario as a command:
#
#   --workload "20 changes; 3 orders of 5000 bytes" --schedule "after 1.5s kill leader for 2s; after 0.3s pause worker-2 for 4s"
#
# Each activity is one customer, who repeats that many jobs until the last fault is healed; Workload/ActivityKind.cs lists the
# kinds. Each delay is measured from the start of the previous fault. The faults are kill, pause and stop. Their target is a node
# id, leader, follower, followers, nodes, worker-1 or worker-2. The schedule "none" has no faults.
#
# Needs no root. Python needs the Debian package python3-aiohttp, and TypeScript needs node and npm. Ends with "N passed, N
# failed".
set -uo pipefail
case "${1:-}" in -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 PYTHONDONTWRITEBYTECODE=1
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE
from="$PWD"
cd "$(dirname "$0")/../../.." || exit 1
root="$PWD"
suite=jepsen-style-tests/faults/failover

language=dotnet
build=ordinary
release=""
build_options=""
options=()
while [ $# -gt 0 ]; do
  case "$1" in
    --native) build=native build_options+=" $1" ;;
    --release) release="${2:-none}" && build_options+=" $1 $release" && shift ;;
    --language) language="${2:-}" ;;&
    --language[=:]*) language="${1#--language?}" ;;&
    *) options+=("$1") ;;
  esac
  shift
done
reject() { echo "$1" >&2 && exit 2; }
[[ "$language" =~ ^(dotnet|python|typescript)$ ]] || reject "--language must be dotnet, python or typescript, not '$language'."
[ "$build" != native ] || [ -z "$release" ] || reject "--native and --release exclude each other."

# Two runs on the same ports would serve each other's workers. The lock lasts until this script ends.
if [[ " ${options[*]}" != *" --port"* ]] && command -v flock >/dev/null; then
  for ((port = 8610; port < 8700; port += 10)); do
    mkdir -p "/tmp/raftqueue-ports-$port" && exec 9<"/tmp/raftqueue-ports-$port" && flock -n 9 && break
  done
  options+=(--port "$port")
fi

work="$(mktemp -d)"
harness=""
clean_up() {
  local status=$?
  trap '' INT TERM
  [ -z "$harness" ] || { kill -9 -- "-$harness" && wait "$harness"; } 2>/dev/null
  case "$status" in
    0 | 2 | 130 | 143) rm -rf "$work" ;;
    1) ;; # The logs of a failed run are kept.
    *) printf 'FAILED: the suite itself crashed.\nlogs: %s\n0 passed, 1 failed\n' "$work" ;;
  esac
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# Sets `program` to the server, and `application` to the command that starts the application with the clients in `sources`.
build_programs() {
  local sources="$root"
  program="$work/program/raftqueue"
  tests/scripts/build.sh "$suite" || return
  if [ -n "$release" ]; then
    sources="$(tests/scripts/previous-release.sh --version "$release" program)" || return
    program="$sources/out/program/raftqueue"
  else
    tests/scripts/publish.sh "$work/program" "$build" || return
  fi
  case "$language" in
    python) application="env PYTHONPATH='$sources/clients/python/src' /usr/bin/python3 '$root/$suite/application/application.py'" ;;
    typescript)
      application="node '$work/typescript/application.mjs'"
      "$sources/tests/scripts/typescript-client.sh" "$work/typescript" && cp "$suite/application/application.mjs" "$work/typescript"
      ;;
    *)
      application="'$sources/$suite/application/dotnet/bin/Release/net11.0/RaftQueue.Failover.Application'"
      [ -n "$release" ] || { tests/scripts/build.sh "$suite/application/dotnet"; return; }
      application="'$root/tests/scripts/with-sdk.sh' '$sources' out/failover/RaftQueue.Failover.Application"
      mkdir -p "$sources/$suite/application/dotnet" &&
        cp "$suite"/application/dotnet/*.cs{,proj} "$sources/$suite/application/dotnet" &&
        tests/scripts/with-sdk.sh "$sources" \
          dotnet build "$suite/application/dotnet" -c Release -v q -nologo -p:RestoreLockedMode=false -o out/failover
      ;;
  esac
}

echo "building the suite, the application and the server"
build_programs >"$work/build" 2>&1 9<&- || { tail -20 "$work/build" && echo "0 passed, 1 failed" && exit 1; }
cd "$from" || exit 1 # the report's path may be relative
set -m               # The harness gets its own process group, so that an interruption also ends its workers.
"$root/$suite/bin/Release/net11.0/RaftQueue.Failover" --directory "$work" --program "$program" --application "$application" \
  --build-options "$build_options" "${options[@]}" </dev/null &
harness=$!
set +m
wait "$harness"
