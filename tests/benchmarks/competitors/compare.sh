#!/usr/bin/env bash
# Compares the throughput of RaftQueue with other queues and prints one table. RaftQueue and each peer are measured alternately on
# this machine, through their .NET clients and with the same 100-byte jobs. A job counts once it is on disk, except with the peer
# nats, which has JetStream's default of confirming before it syncs. nats_sync has `sync_interval: always`. RabbitMQ and NATS do
# not confirm acks.
#
#   tests/benchmarks/competitors/compare.sh [--only PEER,PEER] [--rounds 3] [--seconds 3]
#
# The peers are rabbitmq, redis, postgresql, beanstalkd, nats_sync, nats and dotnext. They need the Debian packages
# rabbitmq-server, redis-server, postgresql, beanstalkd and nats-server, and the script installs nothing. nats_sync needs
# version 2.10 or later, as in Debian 13. To use newer versions, set RABBITMQ_BIN to RabbitMQ's directory, or put Redis or
# nats-server on the PATH.
# dotnext is RaftQueue's job store on DotNext's Raft (see dotnext/README.md). The Comparison project defines the rows and how each
# peer is used. After warm-up rounds, each row is measured --rounds times for --seconds, which takes five minutes per peer.
# Uses ports 25600 to 26800 on 127.0.0.1.
peers=rabbitmq,redis,postgresql,beanstalkd,nats_sync,nats,dotnext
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
. tests/benchmarks/rabbitmq.sh
port=25600      # RaftQueue uses this port and the next two
peer_port=25700 # the peer's first port
rabbitmq="${RABBITMQ_BIN:-/usr/lib/rabbitmq/bin}"
pids=()

clean_up() { # stops processes in reverse order, because a database waits for its clients
  for ((i = ${#pids[@]} - 1; i >= 0; i--)); do stop_process "${pids[i]}"; done
  pids=()
}
trap clean_up EXIT

listens() { (exec 3<>"/dev/tcp/127.0.0.1/$peer_port") 2>/dev/null; }

start_raftqueue() {
  "$scratch/raftqueue/raftqueue" dev --port "$port" --data "$scratch/data-$1" >"$scratch/raftqueue.log" 2>&1 &
  pids+=($!)
  await 60 grep -qs "nodes ready" "$scratch/raftqueue.log" || abort "three nodes start" "$scratch/raftqueue.log"
}

# Each of the following functions starts a peer and sets $label and $address.

start_rabbitmq() {
  start_rabbitmq_cluster "$rabbitmq" "$peer_port"
  label="RabbitMQ $rabbitmq_version, three nodes"
  address="amqp://guest:guest@127.0.0.1:$peer_port"
}

start_redis() {
  mkdir "$scratch/redis"
  redis-server --bind 127.0.0.1 --port "$peer_port" --dir "$scratch/redis" --appendonly yes --appendfsync always --save "" \
    >"$scratch/redis.log" 2>&1 &
  pids+=($!)
  await 30 listens || abort "Redis starts" "$scratch/redis.log"
  label="Redis $(redis-server --version | sed 's/.* v=\([^ ]*\).*/\1/'), one node"
  address="127.0.0.1:$peer_port"
}

start_postgresql() {
  start_database postgres "$peer_port" || abort "PostgreSQL starts" "$scratch/postgres.log"
  pids+=("$database_pid")
  label="PostgreSQL $(sql postgres "$peer_port" "show server_version" | cut -d' ' -f1), one node"
  address="Host=127.0.0.1;Port=$peer_port;Username=shop;Database=postgres"
}

start_beanstalkd() {
  mkdir "$scratch/beanstalkd"
  beanstalkd -l 127.0.0.1 -p "$peer_port" -b "$scratch/beanstalkd" -f0 >"$scratch/beanstalkd.log" 2>&1 &
  pids+=($!)
  await 30 listens || abort "beanstalkd starts" "$scratch/beanstalkd.log"
  label="$(beanstalkd -v), one node"
  address="127.0.0.1:$peer_port"
}

nats_version() { nats-server --version | sed 's/.* v//'; }

start_jetstream() { # start_jetstream NAME SETTING DESCRIPTION
  local directory="$scratch/$1" node routes=""
  mkdir "$directory"
  for node in 0 1 2; do routes+="\"nats://127.0.0.1:$((peer_port + 10 + node))\" "; done
  for node in 0 1 2; do
    cat >"$directory/$node.conf" <<EOF
server_name: "127.0.0.1:$((peer_port + node))"
listen: "127.0.0.1:$((peer_port + node))"
jetstream { store_dir: "$directory/$node", $2 }
cluster { name: compare, listen: "127.0.0.1:$((peer_port + 10 + node))", routes: [${routes// /,}] }
EOF
    nats-server --config "$directory/$node.conf" >>"$directory/log" 2>&1 &
    pids+=($!)
  done
  await 60 jetstream_is_ready "$directory/log" || abort "three NATS nodes start" "$directory/log"
  label="NATS JetStream $(nats_version), three nodes, $3"
  address="nats://127.0.0.1:$peer_port"
}

# A stream can be placed only once all nodes know the leader.
jetstream_is_ready() { [ "$(grep -c "metadata leader" "$1")" -ge 3 ]; }

start_nats_sync() { start_jetstream nats_sync "sync_interval: always" "sync_interval: always"; }

start_nats() { start_jetstream nats "" "confirming before it syncs"; }

start_dotnext() {
  dotnet publish tests/benchmarks/competitors/dotnext -c Release -v q -nologo -o "$scratch/dotnext" \
    >"$scratch/publish.log" 2>&1 ||
    abort "the nodes on DotNext are published" "$scratch/publish.log"
  "$scratch/dotnext/RaftQueue.PeerOnDotNext" cluster "$scratch/dotnext-data" "$peer_port" >"$scratch/dotnext.log" 2>&1 &
  pids+=($!)
  await 60 grep -qs "is ready" "$scratch/dotnext.log" || abort "three nodes on DotNext start" "$scratch/dotnext.log"
  label="$(sed -n 's/ is ready//p' "$scratch/dotnext.log"), three nodes"
  address="http://127.0.0.1:$peer_port"
}

measure() { # measure PEER
  "$scratch/comparison/RaftQueue.Competitors" measure "$1" "$address" "$label" "http://127.0.0.1:$port" \
    "$rounds" "$seconds" "$scratch/results" &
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
    nats | nats_sync) need=nats-server:nats-server ;;
    dotnext) continue ;; # built by this script
    *) abort "$peer is a known peer" ;;
  esac
  command -v "${need%:*}" >/dev/null || missing="$missing ${need#*:}"
done
[ -z "$missing" ] || abort "all peers are installed: apt-get install$missing"
if [[ ,$peers, == *,nats_sync,* ]] && ! printf '%s\n' 2.10 "$(nats_version)" | sort --version-sort --check=quiet; then
  abort "nats_sync has nats-server 2.10 or later for sync_interval, not $(nats_version)"
fi

publish "$scratch/raftqueue"
dotnet publish tests/benchmarks/competitors/Comparison -c Release -v q -nologo -o "$scratch/comparison" \
  >"$scratch/publish.log" 2>&1 || abort "the comparison is published" "$scratch/publish.log"
for peer in ${peers//,/ }; do
  start_raftqueue "$peer"
  "start_$peer"
  check "$label" measure "$peer"
  clean_up
done
[ ! -e "$scratch/results" ] || "$scratch/comparison/RaftQueue.Competitors" table "$scratch/results"
finish
