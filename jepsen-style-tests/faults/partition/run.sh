#!/usr/bin/env bash
# Partitions a real cluster (completely, in one direction, or into two halves bridged by one node), kills nodes with kill -9 and
# pauses them, while clients enqueue, lease and finish jobs on all nodes. Then it heals all faults and checks the history of calls
# for lost jobs, duplicated work and wrong responses, and for the guarantees of groups, dependencies, follow-up jobs and waits.
# Writes the report as a single HTML page.
#
#   jepsen-style-tests/faults/partition/run.sh [--seconds 60] [--nodes 3|5] [--faults cut,one-way,bridge,ring,kill,pause]
#                                              [--seed N] [--schedule FAULTS] [--shrink 10] [--compose] [--report FILE]
#                                              [--shards 4|1] [--plain] [--limit] [--native]
#
# The nodes connect to each other with TLS, unless --plain or --compose is given.
# --native and --compose use the native executable that is shipped, which takes minutes to build and needs a C compiler.
# --limit adds workers that compete for a cluster-wide limit. The history is then checked without replaying the log.
#
# FsCheck generates the faults from the seed. After a failure, the suite retries with fewer faults for up to --shrink minutes and
# prints the shortest failing schedule as a command. --schedule injects exactly the given faults, once:
#
#   --schedule "after 1.5s kill leader for 2s; after 0.3s one-way to 2 for 1s"
#
# Each delay is measured from the start of the previous fault. The faults are: cut NODE; one-way to NODE (drops its incoming
# messages); one-way from NODE (drops its outgoing messages); bridge NODE; ring; kill NODE; pause NODE. NODE is a node id or
# "leader", the leader of shard 0. A ring of majorities needs five nodes. The Compose cluster has one shard.
#
# Needs root, iproute2 and iptables. Each node runs in its own network namespace, which is removed at the end; nothing else on the
# machine is changed. With --compose, the nodes are those of docker-compose.cluster.yml, a node's port is RAFTQUEUE_PORTS (1880)
# followed by its id, and the requirements of ../compose/run.sh apply too. Ends with "N passed, N failed".
set -uo pipefail
case "${1:-}" in -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
from="$PWD"
cd "$(dirname "$0")/../../.." || exit 1
root="$PWD"

abort() { # abort REASON [LOG-FILE]
  echo "FAILED  $1"
  [ ! -f "${2:-}" ] || tail -20 "$2"
  echo "0 passed, 1 failed"
  exit 1
}

[ "$(id -u)" -eq 0 ] || abort "this suite needs root to create network namespaces"
for command in ip iptables-restore; do command -v "$command" >/dev/null || abort "this suite needs the command $command"; done

nodes=3
with_compose=false
build=ordinary
options=()
while [ $# -gt 0 ]; do
  case "$1" in
    --compose) with_compose=true build=native ;;
    --native) build=native ;;
    --nodes) nodes="${2:-}" ;;&
    --nodes[=:]*) nodes="${1#--nodes?}" ;;&
    *) options+=("$1") ;;
  esac
  shift
done
case "$nodes" in 3 | 5) ;; *) abort "--nodes must be 3 or 5, not '$nodes'" ;; esac

work="$(mktemp -d)"
publish="$work/program"
. jepsen-style-tests/Harness/network.sh
harness=""
if "$with_compose"; then
  scratch="$work"
  . jepsen-style-tests/faults/compose/docker.sh
fi

clean_up() {
  local status=$?
  trap '' INT TERM
  [ -z "$harness" ] || { kill -9 "$harness" && wait "$harness"; } 2>/dev/null
  remove_network
  if "$with_compose"; then remove_containers; fi
  [ "$status" -eq 1 ] || rm -rf "$work" # the logs of a failed run are kept
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

echo "building the suite and the $build program"
{ tests/scripts/build.sh jepsen-style-tests/faults/partition && tests/scripts/publish.sh "$publish" "$build"; } \
  >"$work/build" 2>&1 || abort "the suite and the program are built" "$work/build"
if "$with_compose"; then
  [ "$nodes" = 3 ] || export COMPOSE_PROFILES=five
  build_image
  start=()
  options=(--compose "docker compose" "${options[@]}")
else
  create_network "$nodes" || abort "could not create the network"
  start=(ip netns exec "$net")
  options=(--network "$net" --program "$publish/raftqueue" "${options[@]}")
fi
cd "$from" || exit 1 # the report's path may be relative
"${start[@]}" "$root/jepsen-style-tests/faults/partition/bin/Release/net11.0/RaftQueue.Partition" \
  --directory "$work/nodes" "${options[@]}" &
harness=$!
wait "$harness"
code=$?
harness=""
exit "$code"
