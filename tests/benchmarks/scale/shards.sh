#!/usr/bin/env bash
# Measures how much throughput several shards add if the leader lacks processor time. Three nodes are each limited to a
# share of one processor. The processor time per job on the leader and the followers of one shard predicts the speedup of four
# shards whose leaders are spread over all nodes. Fails if the prediction is off by more than 20%.
# Needs root and the cgroup cpu controller. Takes two minutes and uses ports 25900 to 27000 on 127.0.0.1.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
share=30 # percent of a processor, so that the nodes saturate before the load generator does
seconds=4
rounds=5
queues=(billing north mail east) # these names hash to shards 0 to 3 of four
groups=()
pids=()

clean_up() {
  for pid in ${pids[@]+"${pids[@]}"}; do stop_process "$pid"; done
  sleep 0.5
  for group in ${groups[@]+"${groups[@]}"}; do rmdir "$group"; done
  pids=()
  groups=()
}
trap clean_up EXIT

limit_cpu() { # limit_cpu PID NAME: limits the process to its share, with a period short enough that nodes do not miss heartbeats
  local root=/sys/fs/cgroup group
  if [ -e "$root/cgroup.controllers" ]; then
    group="$root/raftqueue-$$-$2"
    echo +cpu >"$root/cgroup.subtree_control" && mkdir "$group" && echo "$((share * 100)) 10000" >"$group/cpu.max"
  else
    group="$root/cpu/raftqueue-$$-$2"
    mkdir "$group" && echo 10000 >"$group/cpu.cfs_period_us" && echo "$((share * 100))" >"$group/cpu.cfs_quota_us"
  fi || return 1
  groups+=("$group")
  echo "$1" >"$group/cgroup.procs"
}

start() { # start PORT SHARDS
  RaftQueue__Shards="$2" "$scratch/bin/raftqueue" dev --port "$1" --data "$scratch/data$2" >"$scratch/dev$2.log" 2>&1 &
  pids+=($!)
  await 60 grep -qs "nodes ready" "$scratch/dev$2.log" || abort "three nodes start" "$scratch/dev$2.log"
}

servers() { echo "http://127.0.0.1:$1,http://127.0.0.1:$(($1 + 1)),http://127.0.0.1:$(($1 + 2))"; }

load() { # load PORT CONNECTIONS QUEUE
  "$scratch/bin/raftqueue" bench --server "$(servers "$1")" --connections "$2" --queue "$3" --seconds "$seconds" --json
}

field() { # field NAME: prints the values of a JSON field, one per line
  grep -o "\"$1\":[0-9.]*" | cut -d: -f2
}

median() { sort -n | sed -n "$(((rounds + 1) / 2))p"; }

sum() { awk '{ all += $1 } END { print all }'; }

one_shard() { # prints jobs per second, and the processor time per job of the leader and of the average follower
  load 25900 256 "${queues[0]}" >"$scratch/one" || return 1
  local leader all
  leader="$(grep -o '"leads":true,"cpuSeconds":[0-9.]*,"cpuMicrosecondsPerJob":[0-9.]*' "$scratch/one" |
    field cpuMicrosecondsPerJob)"
  all="$(field cpuMicrosecondsPerJob <"$scratch/one" | sum)"
  echo "$(field jobsPerSecond <"$scratch/one") $leader $(awk "BEGIN { print ($all - $leader) / 2 }")"
}

four_shards() { # prints jobs per second
  local each loads=()
  for each in "${queues[@]}"; do
    load 25950 64 "$each" >"$scratch/four-$each" &
    loads+=($!)
  done
  for each in "${loads[@]}"; do wait "$each" || return 1; done
  cat "$scratch"/four-* | field jobsPerSecond | sum
}

publish "$scratch/bin"
start 25900 1
start 25950 4
for each in 0:1 1:2 2:3 3:1; do
  "$scratch/bin/raftqueue" cluster leader "${each#*:}" --shard "${each%:*}" --server "$(servers 25950)" \
    >"$scratch/leader.log" 2>&1 || abort "node ${each#*:} leads shard ${each%:*}" "$scratch/leader.log"
done
for _ in 1 2 3; do # warm-up, so that .NET recompiles the hot methods
  one_shard >"$scratch/warm-up"
  four_shards >"$scratch/warm-up"
done
for shards in 1 4; do
  while read -r _ node _ pid; do
    limit_cpu "$pid" "$shards-$node" || abort "node $node is limited to its share of a processor"
  done < <(grep "^node .* process " "$scratch/dev$shards.log")
done
for ((round = 0; round < rounds; round++)); do
  one_shard >>"$scratch/ones" || abort "one shard is measured" "$scratch/one"
  four_shards >>"$scratch/fours" || abort "four shards are measured"
done
one="$(cut -d' ' -f1 "$scratch/ones" | median)"
leader="$(cut -d' ' -f2 "$scratch/ones" | median)"
follower="$(cut -d' ' -f3 "$scratch/ones" | median)"
four="$(median <"$scratch/fours")"
# With one shard, only the leader is saturated. With four shards, each with its own clients, all three nodes are saturated.
model="$(awk "BEGIN { print 3 * $leader / ($leader + 2 * $follower) }")"
measured="$(awk "BEGIN { print $four / $one }")"
echo "one shard: $one jobs/s, $leader µs per job on the leader and $follower µs on a follower;" \
  "four shards: $four jobs/s, a speedup of $measured; the model predicts $model"
check "the model is accurate within 20%" awk "BEGIN { exit !($measured / $model > 0.8 && $measured / $model < 1.2) }"
finish
