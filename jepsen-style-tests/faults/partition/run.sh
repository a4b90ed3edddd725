#!/usr/bin/env bash
# Cuts the network between the real nodes of a cluster, whole, in one direction, or so that two halves hear each other only by way of one
# node, kills nodes with kill -9 and pauses them, while clients at all nodes enqueue, lease and finish jobs. Then everything is mended, and
# the history of all calls is judged: was anything lost, done twice, told wrong? Leaves a report as one HTML page.
#
#   jepsen-style-tests/faults/partition/run.sh [--seconds 60] [--nodes 3|5] [--faults cut,one-way,bridge,ring,kill,pause] [--seed N]
#                                       [--schedule FAULTS] [--shrink 10] [--compose] [--report FILE]
#
# FsCheck draws the faults from the seed. When something was broken, the same is tried with fewer of them, for up to --shrink minutes, and the
# last lines tell the shortest schedule that was seen to fail, as a command. --schedule makes exactly these faults, once:
#
#   --schedule "after 1.5s kill leader for 2s; after 0.3s one-way to 2 for 1s"
#
# Each counts from the begin of the one before, and may be: cut NODE; one-way to NODE, which then hears nobody; one-way from NODE, which then
# nobody hears; bridge NODE; ring; kill NODE; pause NODE. NODE is a number or leader. A ring of majorities needs five nodes.
#
# Needs root, iproute2 and iptables: each node gets a network namespace of its own, which is removed at the end; nothing else on the machine is
# touched. With --compose the nodes are those of docker-compose.cluster.yml, at ports from RAFTQUEUE_PORTS (1880) and a digit on; that needs what
# ../compose/run.sh needs. Ends with one line "N passed, N failed".
set -uo pipefail
case "${1:-}" in -h | --help) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit 0 ;; esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
from="$PWD"
cd "$(dirname "$0")/../../.." || exit 1
root="$PWD"

give_up() { # give_up WHAT-WAS-TO-HAPPEN [FILE-THAT-SAYS-MORE]
  echo "FAILED  $1"
  [ ! -f "${2:-}" ] || tail -20 "$2"
  echo "0 passed, 1 failed"
  exit 1
}

[ "$(id -u)" -eq 0 ] || give_up "this needs root, to make network namespaces"
for command in ip iptables-restore; do command -v "$command" >/dev/null || give_up "this needs the command $command"; done

nodes=3
with_compose=false
options=()
while [ $# -gt 0 ]; do
  case "$1" in
    --compose) with_compose=true ;;
    --nodes) nodes="${2:-}" ;;&
    *) options+=("$1") ;;
  esac
  shift
done
case "$nodes" in 3 | 5) ;; *) give_up "--nodes is 3 or 5, not '$nodes'" ;; esac

work="$(mktemp -d)"
publish="src/RaftQueue/bin/Release/net10.0"
net="raftqueue-$$"
made=()
harness=""
if "$with_compose"; then
  scratch="$work"
  . jepsen-style-tests/faults/compose/docker.sh
fi

clean_up() {
  trap '' INT TERM
  local name pids
  [ -z "$harness" ] || { kill -9 "$harness" && wait "$harness"; } 2>/dev/null
  for name in "${made[@]}"; do
    # Whoever is in there was started here; a paused node does not see that its standard input ended.
    pids="$(ip netns pids "$name")"
    # shellcheck disable=SC2086
    [ -z "$pids" ] || kill -9 $pids 2>/dev/null
    ip netns delete "$name"
  done
  if "$with_compose"; then remove_containers; fi
  rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

make_namespace() { # make_namespace NAME
  ip netns add "$1" && made+=("$1") && ip -n "$1" link set lo up
}

# The clients and a bridge are in one namespace, each node is in another, with one cable to the bridge.
make_network() {
  make_namespace "$net" && ip -n "$net" link add bridge type bridge && ip -n "$net" addr add 10.0.0.254/24 dev bridge && ip -n "$net" link set bridge up || return 1
  local node
  for ((node = 1; node <= nodes; node++)); do
    make_namespace "$net-$node" && ip -n "$net" link add "node$node" type veth peer name eth0 netns "$net-$node" \
      && ip -n "$net" link set "node$node" master bridge up && ip -n "$net-$node" addr add "10.0.0.$node/24" dev eth0 && ip -n "$net-$node" link set eth0 up || return 1
  done
}

echo "building"
for project in src/RaftQueue jepsen-style-tests/faults/partition; do
  dotnet build -c Release -v q -nologo "$project" >"$work/build" 2>&1 || { cat "$work/build"; give_up "$project does not build"; }
done
if "$with_compose"; then
  [ "$nodes" = 3 ] || export RAFTQUEUE_SET=5-nodes COMPOSE_PROFILES=five
  make_image
  start=()
  options=(--compose "$compose" "${options[@]}")
else
  make_network || give_up "the network cannot be made"
  start=(ip netns exec "$net")
  options=(--network "$net" --program "$root/$publish/raftqueue" "${options[@]}")
fi
cd "$from" || exit 1 # a report's name may be relative
"${start[@]}" "$root/jepsen-style-tests/faults/partition/bin/Release/net10.0/RaftQueue.Partition" --directory "$work/nodes" "${options[@]}" &
harness=$!
wait "$harness"
code=$?
harness=""
exit "$code"
