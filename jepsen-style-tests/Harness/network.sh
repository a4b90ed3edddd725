# A private network of namespaces, for the suites that drop packets. Needs root and iproute2.
net="raftqueue-$$"
namespaces=()

create_namespace() { # create_namespace NAME
  ip netns add "$1" && namespaces+=("$1") && ip -n "$1" link set lo up
}

# The harness and a bridge share the namespace $net. Host N has the namespace $net-N, connected to the bridge by a veth pair.
create_network() { # create_network HOSTS
  create_namespace "$net" && ip -n "$net" link add bridge type bridge && ip -n "$net" addr add 10.0.0.254/24 dev bridge \
    && ip -n "$net" link set bridge up || return 1
  local node
  for ((node = 1; node <= $1; node++)); do
    create_namespace "$net-$node" && ip -n "$net" link add "node$node" type veth peer name eth0 netns "$net-$node" \
      && ip -n "$net" link set "node$node" master bridge up && ip -n "$net-$node" addr add "10.0.0.$node/24" dev eth0 \
      && ip -n "$net-$node" link set eth0 up || return 1
  done
}

remove_network() {
  local name pids
  for name in "${namespaces[@]}"; do
    # Every process in the namespace was started by this script. A paused node cannot notice that its standard input was closed.
    pids="$(ip netns pids "$name")"
    # shellcheck disable=SC2086 # one argument for each process
    [ -z "$pids" ] || kill -9 $pids 2>/dev/null
    ip netns delete "$name"
  done
}
