# shellcheck disable=SC2034,SC2154 # the variables are shared with the benchmark that sources this file after suite.sh

# start_rabbitmq_cluster BIN-DIRECTORY PORT: starts three nodes, appends their processes to $pids, and sets $rabbitmq_version.
# Uses eleven ports starting at PORT, and three that are 1000 higher.
start_rabbitmq_cluster() {
  local rabbitmq="$1" peer_port="$2" log="$scratch/rabbitmq.log" common settings node step
  # Busy waiting is disabled, because spinning schedulers would take the cores from the other nodes.
  common=(HOME="$scratch" ERL_EPMD_PORT=$((peer_port + 10)) RABBITMQ_NODE_IP_ADDRESS=127.0.0.1
    RABBITMQ_CONFIG_FILE="$scratch/none" RABBITMQ_ENABLED_PLUGINS_FILE="$scratch/plugins"
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}")
  echo "[]." >"$scratch/plugins"
  epmd -address 127.0.0.1 -port $((peer_port + 10)) >"$log" 2>&1 & # an epmd started by the nodes would outlive them
  pids+=($!)
  for node in 0 1 2; do
    settings=("${common[@]}" RABBITMQ_NODENAME="compare$node@localhost" RABBITMQ_NODE_PORT=$((peer_port + node))
      RABBITMQ_DIST_PORT=$((peer_port + 1000 + node)) RABBITMQ_MNESIA_BASE="$scratch/rabbitmq$node"
      RABBITMQ_LOG_BASE="$scratch/rabbitmq$node" RABBITMQ_PID_FILE="$scratch/rabbitmq$node.pid")
    env "${settings[@]}" "$rabbitmq/rabbitmq-server" >>"$log" 2>&1 &
    pids+=($!)
    env "${settings[@]}" "$rabbitmq/rabbitmqctl" wait "$scratch/rabbitmq$node.pid" --timeout 120 >>"$log" 2>&1 ||
      abort "RabbitMQ's node $node starts" "$log"
    [ "$node" -gt 0 ] || continue
    for step in stop_app "join_cluster compare0@localhost" start_app; do
      # shellcheck disable=SC2086 # split into arguments on purpose
      env "${settings[@]}" "$rabbitmq/rabbitmqctl" $step >>"$log" 2>&1 || abort "RabbitMQ's node $node joins" "$log"
    done
  done
  rabbitmq_version="$(env "${settings[@]}" "$rabbitmq/rabbitmqctl" version)"
}
