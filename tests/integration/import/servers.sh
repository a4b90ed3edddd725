# Sourced by run.sh after properties.sh. Checks that the import fails unless it can scan every key of every primary.

rejects() { # rejects ADDRESS PATTERN [OPTION…]
  "$rq" import bullmq "$1" "${@:3}" >"$scratch/bullmq-import.log" 2>&1
  [ $? -eq 1 ] && reports bullmq "$2"
}

responds() { redis-cli -p "$1" "${@:3}" 2>&1 | grep -q "$2"; } # responds PORT PATTERN COMMAND…

start_redis() { # start_redis PORT ARGUMENT…
  mkdir "$scratch/redis-$1"
  start "redis-$1" redis-server "${@:2}" --bind 127.0.0.1 --port "$1" --dir "$scratch/redis-$1"
  await 60 responds "$1" PONG ping || abort "Redis starts" "$scratch/redis-$1.log"
}

write_job() { # write_job PREFIX QUEUE REDIS-CLI-OPTION…
  redis-cli "${@:3}" hset "$1:$2:1" name first data {} timestamp 1 >"$scratch/output"
  redis-cli "${@:3}" lpush "$1:$2:wait" 1 >"$scratch/output"
}

first=$((port + 20)) second=$((port + 21))

start_redis $((port + 22)) --replicaof 127.0.0.1 "$redis_port" --databases 32
check "a replica is rejected" rejects "redis://127.0.0.1:$((port + 22))/21" "is a replica"

touch "$scratch/sentinel.conf"
start_redis $((port + 23)) "$scratch/sentinel.conf" --sentinel
check "a Sentinel is rejected" rejects "redis://127.0.0.1:$((port + 23))" "is a Sentinel"

write_job bull hidden -p "$redis_port" -n 21
redis-cli -p "$redis_port" acl setuser narrow on nopass "~bull:mail:*" "&*" +@all >"$scratch/output"
check "keys that an ACL hides are reported" rejects "redis://narrow:any@127.0.0.1:$redis_port/21" "not read: .*bull:hidden"

# The hash tag {b} has the slot 3300, and {a} has 15495.
start_redis "$first" --cluster-enabled yes --cluster-port $((port + 24)) --cluster-require-full-coverage no
start_redis "$second" --cluster-enabled yes --cluster-port $((port + 25)) --cluster-require-full-coverage no
redis-cli -p "$first" cluster addslotsrange 0 8191 >"$scratch/output"
redis-cli -p "$second" cluster addslotsrange 8192 16383 >"$scratch/output"
redis-cli -p "$first" cluster meet 127.0.0.1 "$second" $((port + 25)) >"$scratch/output"
for node in "$first" "$second"; do
  await 60 responds "$node" cluster_slots_ok:16384 cluster info && await 60 responds "$node" cluster_state:ok cluster info ||
    abort "Redis Cluster forms" "$scratch/redis-$node.log"
done
write_job "{a}" sharded -p "$second"

imports_from_other_primary() {
  "$rq" import bullmq "redis://127.0.0.1:$first" --prefix "{a}" >"$scratch/bullmq-import.log" 2>&1 && has sharded "first ready"
}
check "Redis Cluster: jobs on another primary are imported" imports_from_other_primary

for node in "$first" "$second"; do
  # A worker names its connection after its queue, which is encoded in base64.
  redis-cli -p "$node" <<<"CLIENT SETNAME {a}:c2hhcmRlZA=="$'\nBLPOP {b}none 0\nBLPOP {a}none 0' >"$scratch/output" &
  worker=$!
  await 60 responds "$node" "name={a}:" client list
  check "Redis Cluster: a worker on either primary is found" rejects "redis://127.0.0.1:$first" "still running" --prefix "{a}"
  stop_process "$worker"
done

redis-cli -p "$first" cluster setslot 3300 migrating "$(redis-cli -p "$second" cluster myid)" >"$scratch/output"
check "Redis Cluster: resharding is rejected" rejects "redis://127.0.0.1:$first" "moving slots" --prefix "{a}"
redis-cli -p "$first" cluster setslot 3300 stable >"$scratch/output"

redis-cli -p "$second" shutdown nosave >"$scratch/output"
check "Redis Cluster: an unreachable primary is rejected" rejects "redis://127.0.0.1:$first" "8192 of 16384" --prefix "{a}"
