#!/usr/bin/env bash
# How fast is RaftQueue beside other queues? It and each of them are measured in turns, on this machine, through their .NET clients and with the same jobs
# of 100 bytes. A job counts when it is on disk; RabbitMQ alone does not confirm acks. Prints one table.
#
#   tests/benchmarks/competitors/compare.sh [--only rabbitmq,redis,postgresql,beanstalkd,dotnext] [--rounds 3] [--seconds 3]
#
# Needs Debian's packages rabbitmq-server, redis-server, postgresql and beanstalkd, or those of the peers that --only names; it installs nothing.
# A newer RabbitMQ than Debian's is taken from the directory RABBITMQ_BIN, a newer Redis from PATH.
# dotnext is RaftQueue's own job store on the Raft of DotNext (dotnext/README.md). Comparison has the rows, and how each peer is used.
# Each row is measured --rounds times for --seconds, after rounds that warm up: five minutes a peer. Uses ports 25600 to 26800 on 127.0.0.1.
peers=rabbitmq,redis,postgresql,beanstalkd,dotnext
rounds=3
seconds=3
while [ $# -gt 1 ]; do
  case "$1" in
    --only) peers="$2" ;;
    --rounds) rounds="$2" ;;
    --seconds) seconds="$2" ;;
    *) break ;;
  esac
  shift 2
done
[ $# -eq 0 ] || { sed -n '2,/^peers=/s/^# \{0,1\}//p' "$0" && exit 2; }
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/databases.sh
port=25600      # RaftQueue's, and the next two
peer_port=25700 # the peer's
rabbitmq="${RABBITMQ_BIN:-/usr/lib/rabbitmq/bin}"
pids=()

clean_up() { # the last one first: a database waits for its clients
  for ((i = ${#pids[@]} - 1; i >= 0; i--)); do end_process "${pids[i]}"; done
  pids=()
}
trap clean_up EXIT

listens() { (exec 3<>"/dev/tcp/127.0.0.1/$peer_port") 2>/dev/null; }

start_raftqueue() {
  "$scratch/raftqueue/raftqueue" dev --port "$port" --data "$scratch/data-$1" >"$scratch/raftqueue.log" 2>&1 &
  pids+=($!)
  await 60 grep -qs "nodes ready" "$scratch/raftqueue.log" || give_up "three nodes start" "$scratch/raftqueue.log"
}

# Each of these sets label and address.

start_rabbitmq() {
  local log="$scratch/rabbitmq.log" common settings node step
  # Schedulers that spin while they wait would take the cores from the other nodes.
  common=(HOME="$scratch" ERL_EPMD_PORT=$((peer_port + 10)) RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_CONFIG_FILE="$scratch/none" RABBITMQ_ENABLED_PLUGINS_FILE="$scratch/plugins"
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}")
  echo "[]." >"$scratch/plugins"
  epmd -address 127.0.0.1 -port $((peer_port + 10)) >"$log" 2>&1 & # the nodes would leave one behind
  pids+=($!)
  for node in 0 1 2; do
    settings=("${common[@]}" RABBITMQ_NODENAME="compare$node@localhost" RABBITMQ_NODE_PORT=$((peer_port + node)) RABBITMQ_DIST_PORT=$((peer_port + 1000 + node))
      RABBITMQ_MNESIA_BASE="$scratch/rabbitmq$node" RABBITMQ_LOG_BASE="$scratch/rabbitmq$node" RABBITMQ_PID_FILE="$scratch/rabbitmq$node.pid")
    env "${settings[@]}" "$rabbitmq/rabbitmq-server" >>"$log" 2>&1 &
    pids+=($!)
    env "${settings[@]}" "$rabbitmq/rabbitmqctl" wait "$scratch/rabbitmq$node.pid" --timeout 120 >>"$log" 2>&1 || give_up "RabbitMQ's node $node starts" "$log"
    [ "$node" -gt 0 ] || continue
    for step in stop_app "join_cluster compare0@localhost" start_app; do
      # shellcheck disable=SC2086
      env "${settings[@]}" "$rabbitmq/rabbitmqctl" $step >>"$log" 2>&1 || give_up "RabbitMQ's node $node joins" "$log"
    done
  done
  label="RabbitMQ $(env "${settings[@]}" "$rabbitmq/rabbitmqctl" version), three nodes"
  address="amqp://guest:guest@127.0.0.1:$peer_port"
}

start_redis() {
  mkdir "$scratch/redis"
  redis-server --bind 127.0.0.1 --port "$peer_port" --dir "$scratch/redis" --appendonly yes --appendfsync always --save "" >"$scratch/redis.log" 2>&1 &
  pids+=($!)
  await 30 listens || give_up "Redis starts" "$scratch/redis.log"
  label="Redis $(redis-server --version | sed 's/.* v=\([^ ]*\).*/\1/'), one node"
  address="127.0.0.1:$peer_port"
}

start_postgresql() {
  start_database postgres "$peer_port" || give_up "PostgreSQL starts" "$scratch/postgres.log"
  pids+=("$database_pid")
  label="PostgreSQL $(sql postgres "$peer_port" "show server_version" | cut -d' ' -f1), one node"
  address="Host=127.0.0.1;Port=$peer_port;Username=shop;Database=postgres"
}

start_beanstalkd() {
  mkdir "$scratch/beanstalkd"
  beanstalkd -l 127.0.0.1 -p "$peer_port" -b "$scratch/beanstalkd" -f0 >"$scratch/beanstalkd.log" 2>&1 &
  pids+=($!)
  await 30 listens || give_up "beanstalkd starts" "$scratch/beanstalkd.log"
  label="$(beanstalkd -v), one node"
  address="127.0.0.1:$peer_port"
}

start_dotnext() {
  dotnet publish tests/benchmarks/competitors/dotnext -c Release -v q -nologo -o "$scratch/dotnext" >"$scratch/publish.log" 2>&1 || give_up "the nodes on DotNext are published" "$scratch/publish.log"
  "$scratch/dotnext/RaftQueue.PeerOnDotNext" cluster "$scratch/dotnext-data" "$peer_port" >"$scratch/dotnext.log" 2>&1 &
  pids+=($!)
  await 60 grep -qs "is ready" "$scratch/dotnext.log" || give_up "three nodes on DotNext start" "$scratch/dotnext.log"
  label="$(sed -n 's/ is ready//p' "$scratch/dotnext.log"), three nodes"
  address="http://127.0.0.1:$peer_port"
}

measure() { # measure PEER
  "$scratch/comparison/RaftQueue.Competitors" measure "$1" "$address" "$label" "http://127.0.0.1:$port" "$rounds" "$seconds" "$scratch/results" &
  pids+=($!)
  wait $!
  local code=$?
  unset 'pids[-1]'
  return "$code"
}

missing=""
for peer in ${peers//,/ }; do
  case "$peer" in
    rabbitmq) need=$rabbitmq/rabbitmq-server:rabbitmq-server ;;
    redis) need=redis-server:redis-server ;;
    postgresql) need=pg_createcluster:postgresql ;;
    beanstalkd) need=beanstalkd:beanstalkd ;;
    dotnext) continue ;; # is built here
    *) give_up "there is a peer called $peer" ;;
  esac
  command -v "${need%:*}" >/dev/null || missing="$missing ${need#*:}"
done
[ -z "$missing" ] || give_up "all peers are installed: apt-get install$missing"

publish "$scratch/raftqueue"
dotnet publish tests/benchmarks/competitors/Comparison -c Release -v q -nologo -o "$scratch/comparison" >"$scratch/publish.log" 2>&1 || give_up "the comparison is published" "$scratch/publish.log"
for peer in ${peers//,/ }; do
  start_raftqueue "$peer"
  "start_$peer"
  check "$label" measure "$peer"
  clean_up
done
[ ! -e "$scratch/results" ] || "$scratch/comparison/RaftQueue.Competitors" table "$scratch/results"
finish
