#!/usr/bin/env bash
# Starts docker-compose.cluster.yml with three nodes and then with five. Enqueues jobs, kills and restarts nodes, partitions the
# leader from its peers, and checks the job counts. Removes the containers, networks, volumes and image that it created, but keeps
# the base image for the next run. Needs root, docker, docker-compose and, if there is no base image, debootstrap.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
publish="$scratch/program"
. jepsen-style-tests/faults/compose/docker.sh

clean_up() { remove_containers; }

on_failure() { compose logs --tail=20 2>/dev/null | tail -60; }

rq() { "$publish/raftqueue" "$@"; }

url() { echo "http://127.0.0.1:${RAFTQUEUE_PORTS}$1"; }

all_urls() { # all_urls N
  local list="" i
  for i in $(seq "$1"); do list="$list,$(url "$i")"; done
  echo "${list#,}"
}

is_ready() { rq health "$(url "$1")" >/dev/null; }

ready() { # ready SECONDS NODE…: waits up to SECONDS for each node to report that it is ready
  local node
  for node in "${@:2}"; do await "$1" is_ready "$node" || return 1; done
}

is_healthy() { [ "$(docker inspect -f '{{.State.Health.Status}}' "$(container "$1")")" = healthy ]; }

healthy() { # healthy SECONDS NODE…: waits for the containers' own health checks
  local node
  for node in "${@:2}"; do await "$1" is_healthy "$node" || return 1; done
}

container() {
  docker ps -aq --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME" \
    --filter "label=com.docker.compose.service=node$1"
}

leader() { # leader NODE: the leader as that node sees it
  rq cluster --json --server "$(url "$1")" | grep -o '"leader":[0-9]*' | head -1 | cut -d: -f2
}

has_count() { # has_count STATE NUMBER NODE: succeeds if the node reports NUMBER jobs in STATE
  local found
  found="$(rq queues --json --server "$(url "$3")" | grep '"name":"compose"' | grep -o "\"$1\":[0-9]*" | head -1 | cut -d: -f2)"
  [ "$found" = "$2" ] || { echo "        $1: $found instead of $2 at node $3"; return 1; }
}

enqueue() { # enqueue FROM TO
  seq "$1" "$2" | rq enqueue compose - --server "$(all_urls "$nodes")" 2>"$scratch/enqueue.log" ||
    { cat "$scratch/enqueue.log"; return 1; }
}

has_new_leader() { local now; now="$(leader "$2")"; [ -n "$now" ] && [ "$now" != "$1" ]; }

leader_changes() { await 10 has_new_leader "$1" "$2"; } # leader_changes OLD NODE: NODE reports a new leader within 10 s

other() { echo $(($1 % nodes + 1)); }

# impostor NETWORK COMMAND: runs the command on that network in a container that has node 3's settings but is not a member
impostor() {
  docker run --rm --network "${COMPOSE_PROJECT_NAME}_$1" --network-alias node3.raft --entrypoint sh \
    -v "$PWD/cluster-config/3-nodes/node3.json:/etc/raftqueue/node.json:ro" "$RAFTQUEUE_IMAGE" -c "$2" \
    >"$scratch/impostor.log" 2>&1
}

peer_port_is_private() {
  impostor clients "bash -c 'exec 3<>/dev/tcp/node1/8080'" && ! impostor clients "bash -c 'exec 3<>/dev/tcp/node1/9090'" &&
    grep -q refused "$scratch/impostor.log"
}

impostor_is_rejected() { # the impostor claims to be node 3 but has a different cluster secret
  impostor raft \
    "RaftQueue__ClusterSecret=0123456789abcdef timeout 15 /opt/raftqueue/raftqueue serve --config /etc/raftqueue/node.json"
  grep -q 'another ClusterSecret' "$scratch/impostor.log" && ! grep -q 'is connected' "$scratch/impostor.log"
}

is_unprivileged() { # only the volumes are writable, and no process can gain privileges
  ! docker exec "$(container 1)" sh -c 'echo 1 >/opt/raftqueue/file' 2>/dev/null \
    && docker exec "$(container 1)" grep -q '^CapBnd:.*0000000000000000' /proc/1/status \
    && docker exec "$(container 1)" grep -q '^NoNewPrivs:.*1' /proc/1/status
}

drain() { rq work compose --drain --concurrency 8 --server "$(all_urls 3)" -- cat >"$scratch/work.log"; }

run_as_non_root() { [ "$(docker exec "$(container 1)" id -u)" != 0 ]; }

publish "$publish"
build_image

echo "== three nodes"
nodes=3
compose up -d --no-build >"$scratch/up.log" 2>&1 || abort "three nodes start" "$scratch/up.log"
check "three nodes become ready" ready 60 1 2 3
check "the containers' health checks pass" healthy 60 1 2 3
check "the node does not run as root" run_as_non_root
check "the node has no unnecessary privileges" is_unprivileged
check "clients cannot reach the peer port" peer_port_is_private
docker stop "$(container 3)" >/dev/null
check "an impostor of node 3 is rejected" impostor_is_rejected
docker start "$(container 3)" >/dev/null
check "the real node 3 is admitted" ready 60 3
check "300 jobs are enqueued" enqueue 1 300
old="$(leader 1)"
docker kill "$(container "$old")" >/dev/null
check "another node leads after docker kill of the leader" leader_changes "$old" "$(other "$old")"
check "100 more jobs are enqueued without the old leader" enqueue 301 400
check "all 400 jobs are present" has_count ready 400 "$(other "$old")"
docker start "$(container "$old")" >/dev/null
check "the killed node rejoins" ready 60 "$old"
check "the restarted node reports all 400 jobs" has_count ready 400 "$old"

cut="$(leader "$(other "$old")")"
docker network disconnect "${COMPOSE_PROJECT_NAME}_raft" "$(container "$cut")"
check "another node leads when the leader is partitioned from its peers" leader_changes "$cut" "$(other "$cut")"
check "50 jobs are enqueued during the partition" enqueue 401 450
docker network connect --alias "node$cut.raft" "${COMPOSE_PROJECT_NAME}_raft" "$(container "$cut")"
check "the partitioned node rejoins" ready 60 "$cut"
check "the reconnected node reports all 450 jobs" has_count ready 450 "$cut"

for node in 1 2 3; do docker kill "$(container "$node")" >/dev/null; done
for node in 1 2 3; do docker start "$(container "$node")" >/dev/null; done
check "the cluster recovers after all nodes were killed" ready 60 1 2 3
check "no job is lost" has_count ready 450 1
check "a worker drains the queue" drain
check "every job succeeded once" has_count succeeded 450 2
compose down -v -t 20 >"$scratch/down3.log" 2>&1
check "three nodes stop and are removed" \
  test -z "$(docker ps -aq --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME")"

echo "== five nodes"
nodes=5
export RAFTQUEUE_SET=5-nodes
compose --profile five up -d --no-build >"$scratch/up5.log" 2>&1 || abort "five nodes start" "$scratch/up5.log"
check "five nodes become ready" ready 90 1 2 3 4 5
check "200 jobs are enqueued" enqueue 1 200
old="$(leader 1)"
second="$(other "$old")"
docker kill "$(container "$old")" "$(container "$second")" >/dev/null
third="$(other "$second")"
check "another node leads after two of five were killed" leader_changes "$old" "$third"
check "100 more jobs are enqueued" enqueue 201 300
docker start "$(container "$old")" "$(container "$second")" >/dev/null
check "both killed nodes rejoin" ready 60 "$old" "$second"
check "the old leader reports all 300 jobs" has_count ready 300 "$old"
check "the other restarted node reports all 300 jobs" has_count ready 300 "$second"
finish
