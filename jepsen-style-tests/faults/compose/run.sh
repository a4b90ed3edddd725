#!/usr/bin/env bash
# Runs the Docker Compose commands of README.md, docs/operations/docker-compose.md and the header of docker-compose.cluster.yml,
# and checks the jobs and members after each step. Also checks the isolation of the containers. Removes the containers, networks,
# volumes and image that it created, but keeps the base image for the next run.
#
# Needs root, docker, curl, jq, openssl, the Compose plugin or micromamba, and debootstrap if there is no base image.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
publish="$scratch/program"
. jepsen-style-tests/faults/compose/docker.sh
root="$PWD"
guide="$root/docs/operations/docker-compose.md"
output="$scratch/output"
blocks_run=0

clean_up() { COMPOSE_FILE="$root/docker-compose.cluster.yml:$root/cluster-config/compose/rescue.yml" remove_containers; }

on_failure() { { tail -20 "$output" && docker compose --profile five logs --tail=5; } 2>&1 | sed 's/^/        /'; }

block() { # block FILE NUMBER: prints that ```sh block of the file, and fails if there is none
  awk -v wanted="$2" '/^```/ { inside = ($0 == "```sh" && ++count == wanted); next } inside' "$1" | grep .
}

# run COMMANDS: runs them in this shell, so that variables and functions persist, and fails if any of them fails. The project name
# and the ports are replaced so that a developer's own cluster is not affected.
run() {
  local commands="${1//127.0.0.1:800/127.0.0.1:$RAFTQUEUE_PORTS}" errors=0
  commands="${commands//raftqueue_/${COMPOSE_PROJECT_NAME}_}"
  commands="${commands//raftqueue-node/$COMPOSE_PROJECT_NAME-node}"
  trap 'errors=$((errors + 1))' ERR
  eval "$commands" </dev/null >"$output" 2>&1
  trap - ERR
  [ -n "$commands" ] && [ "$errors" -eq 0 ]
}

# The next two functions must not be called through `check`, because Bash does not run the ERR trap inside a condition.
step() { # step NAME COMMANDS: ends the suite if the commands fail, because the later steps depend on them
  run "$2"
  check "$1" test $? -eq 0
  [ "$failed" -eq 0 ] || finish
}

follow() { # follow NAME: runs the guide's next block
  blocks_run=$((blocks_run + 1))
  step "guide: $1" "$(block "$guide" "$blocks_run")"
}

header_command() { sed -n 's/^#   \(docker compose .*\)/\1/p' docker-compose.cluster.yml | sed -n "$1p"; } # header_command NUMBER

printed() { grep -qE "$1" "$output"; } # printed PATTERN

url() { echo "http://127.0.0.1:${RAFTQUEUE_PORTS}$1"; }

container() { echo "$COMPOSE_PROJECT_NAME-node$1-1"; }

at() { # at NODE ARGUMENT…: runs the client against only that node
  RAFTQUEUE_TOKEN="${token:-}" RAFTQUEUE_SERVER="$(url "$1")" "$publish/raftqueue" "${@:2}" >"$output" 2>&1
}

output_is() { [ "$(jq -c "$1" "$output" 2>&1)" = "$2" ]; } # output_is FILTER VALUE

has_voters() { at 3 cluster --json && output_is '[.shards[0].members[] | select(.role == "voter").id] | sort' "$1"; }

leader_is_not() { at 3 cluster --json && output_is ".shards[0].leader | . > 0 and . != $1" true; } # leader_is_not NODE

reports() { at "$3" queues --json && output_is "select(.name == \"mail\").counts.$1" "$2"; } # reports STATE COUNT NODE

has_jobs() { # has_jobs STATE COUNT NODE…
  local node
  for node in "${@:3}"; do await 60 reports "$1" "$2" "$node" || return 1; done
}

has_volumes() { [ "$(docker volume ls -qf "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME" | wc -l)" -eq "$1" ]; }

is_unprivileged() { # the node is not root, only the volumes are writable, and no process can gain privileges
  docker exec "$(container 1)" sh -c '[ "$(id -u)" != 0 ] && grep -q "^[^ ]* / [^ ]* ro," /proc/mounts &&
    grep -q "^CapBnd:.*0000000000000000" /proc/1/status && grep -q "^NoNewPrivs:.*1" /proc/1/status' >"$output" 2>&1
}

peer_port_is_private() {
  ! docker compose run --rm -T --entrypoint bash cli -c ': </dev/tcp/node1/8080 && echo open && : </dev/tcp/node1/9090' \
    </dev/null >"$output" 2>&1 && printed '^open$' && printed refused
}

impostor_is_rejected() { # the impostor has the name and settings of node 1, which must be down, but a different cluster secret
  docker run --rm --network "${COMPOSE_PROJECT_NAME}_raft" --network-alias node1.raft --entrypoint sh \
    -e RaftQueue__NodeId=1 -e RaftQueue__Peer=node1.raft:9090 -e RaftQueue__ClusterSecret=0123456789abcdef \
    -v "$PWD/cluster-config/compose/node.json:/etc/raftqueue/node.json:ro" "$RAFTQUEUE_IMAGE" -c '
      timeout 60 /opt/raftqueue/raftqueue serve --config /etc/raftqueue/node.json >/tmp/log 2>&1 &
      while kill -0 $! && ! grep -qs "another ClusterSecret" /tmp/log; do sleep 0.2; done
      cat /tmp/log' >"$output" 2>&1
  printed 'another ClusterSecret' && ! printed 'is connected'
}

other_project_connects() {
  { echo 'services: { app: { image: "${RAFTQUEUE_IMAGE}", networks: [default, raftqueue_clients] } }' &&
    grep -A1 '^networks:' "$guide"; } | sed "s/raftqueue_/${COMPOSE_PROJECT_NAME}_/" >other.yml
  local compose=(docker compose -p "$COMPOSE_PROJECT_NAME-other" -f other.yml)
  "${compose[@]}" run --rm -T app queues --server http://node1:8080 </dev/null >"$output" 2>&1
  "${compose[@]}" down >>"$output" 2>&1 && printed '^mail +100 '
}

log_rotation_applies() {
  docker compose up -d --wait >"$output" 2>&1 && docker inspect "$(container 1)" >"$output" &&
    output_is '.[0].HostConfig.LogConfig.Config["max-size"]' '"10m"'
}

found_second_cluster() { # node 3 confirms the jobs while its peers are frozen
  jq '.RaftQueue.Members |= [.[2]]' cluster-config/compose/node.json >alone.json
  echo 'services: { node3: { volumes: ["./alone.json:/etc/raftqueue/node.json:ro"] } }' >alone.yml
  { docker compose rm --stop --force node3 && docker volume rm "${COMPOSE_PROJECT_NAME}_node3" &&
    docker compose kill -s STOP node1 node2 &&
    docker compose -f docker-compose.cluster.yml -f alone.yml up -d --wait node3; } >"$output" 2>&1 &&
    at 3 enqueue mail 1 && at 3 enqueue mail 2 --delay 30d && docker compose kill -s CONT node1 node2 >"$output" 2>&1
}

is_stray() {
  curl -s "$(url 3)/healthz/ready" >"$output" && printed 'reports stray' &&
    curl -s "$(url 3)/v1/queues/mail/jobs" -H 'Content-Type: application/json' -d '{}' >"$output" && printed 'another cluster'
}

reports_other_cluster() { at 1 cluster && printed 'warning: Node 3 belongs to another cluster'; }

containers() { docker ps -q --no-trunc -f "name=$COMPOSE_PROJECT_NAME-node[123]-1" | sort; }

publish "$publish"
prepare_docker
build_published
# The guide writes a backup to the current directory. The build needs no sources, because the SDK image contains the program.
mkdir "$scratch/work" && cp -r Dockerfile .dockerignore docker-compose.cluster.yml cluster-config "$scratch/work" &&
  cd "$scratch/work" || abort "the Compose file is copied"
unset COMPOSE_FILE COMPOSE_PROFILES RaftQueue__AdminToken token
umask 022

sed -n '/^## Run it with Docker Compose$/,/^## /p' "$root/README.md" >"$scratch/readme.md"
step "README: start, kill a node, enqueue and reset" "$(block "$scratch/readme.md" 1)"
check "the job was accepted" printed '"state":"ready"'
check "no volume remains" has_volumes 0

follow "start three nodes"
check "three nodes are voters" has_voters '[1,2,3]'
check "the node has no unnecessary privileges" is_unprivileged
check "clients cannot reach the peer port" peer_port_is_private
follow "enqueue with curl"
follow "use the command-line client"
check "the first job succeeded" has_jobs succeeded 1 1
check "100 jobs are ready" has_jobs ready 100 1

follow "connect from another container"
check "the container sees the jobs" printed '^mail +100 '
check "a service of another project sees the jobs" other_project_connects
follow "read the logs"
check "the node's messages are printed" printed 'leads term'
check "the nodes rotate their logs" log_rotation_applies

follow "kill the leader"
check "another node leads" leader_is_not 1
check "an impostor of the killed node is rejected" impostor_is_rejected
follow "start the killed node"
check "it reports all 101 jobs" has_jobs ready 101 1

follow "partition the leader"
check "the isolated node did not confirm the job" printed '"code":"(no_leader|outcome_unknown)"'
check "another node leads" leader_is_not 2
follow "heal the partition"
check "the reconnected node reports all 102 jobs" has_jobs ready 102 2

follow "replace a lost volume"
check "the node is a voter again" await 60 has_voters '[1,2,3]'
check "it reports all 102 jobs" has_jobs ready 102 3

check "node 3 founds a second cluster, which confirms two jobs" found_second_cluster
check "it stops confirming jobs once its peers reach it" await 60 is_stray
step "its member list is corrected" "docker compose up -d node3"
check "it still confirms no job" await 60 is_stray
check "the other nodes report it" await 60 reports_other_cluster
follow "save the jobs of a stray node"
check "the node is a voter again" await 60 has_voters '[1,2,3]'
check "it reports all 102 jobs" has_jobs ready 102 3
check "a worker runs the stray node's ready job" at 9 work mail --once -- cat
follow "list the saved jobs"
check "that job succeeded" has_jobs succeeded 1 9
check "the delayed job is kept" has_jobs scheduled 1 9
follow "delete the saved jobs"

before="$(containers)"
follow "grow to five nodes"
check "five nodes are voters" has_voters '[1,2,3,4,5]'
check "the new nodes report all 102 jobs" has_jobs ready 102 4 5
check "the first three containers were not replaced" test -n "$before" -a "$(containers)" = "$before"
follow "kill two of five nodes, and start them"
check "they report all 103 jobs" has_jobs ready 103 1 2

follow "shrink to three nodes"
check "three nodes are voters" has_voters '[1,2,3]'
step "header: the five-node command works after the nodes were removed" "$(header_command 2)"
check "five nodes are voters" has_voters '[1,2,3,4,5]'

run "$(block "$guide" $((blocks_run + 2)))"
check "a restore without a backup creates nothing" test ! -e backups/backup.rq
follow "back up"
check "a job is enqueued after the backup" at 3 enqueue mail 0
check "other users cannot reach the backup" test "$(stat -c %a backups)" = 700
chmod 600 backups/backup.rq
run "$(block "$guide" $((blocks_run + 1)))"
check "a restore from an unreadable file deletes nothing" has_jobs ready 104 1
chmod 644 backups/backup.rq
follow "restore"
check "three nodes are voters" has_voters '[1,2,3]'
check "the cluster has the 103 jobs of the backup" has_jobs ready 103 1 2 3
step "header: the five-node command works after three nodes" "$(header_command 2)"
check "five nodes are voters" has_voters '[1,2,3,4,5]'
step "all nodes are killed" "docker compose --profile five kill"
follow "stop the cluster"
step "header: the three-node command works after five nodes" "$(header_command 1)"
check "no job is lost" has_jobs ready 103 1
check "a worker drains the queue" at 1 work mail --drain --concurrency 8 -- cat
check "every job succeeded once" has_jobs succeeded 104 2
follow "reset the cluster"
check "no volume remains" has_volumes 0

follow "start five new nodes that require a token"
check "the token is accepted" printed '":\[\]'
check "five nodes are voters" has_voters '[1,2,3,4,5]'
check "a request without the token is rejected" test "$(curl -so /dev/null -w '%{http_code}' "$(url 1)/v1/queues")" = 401
step "the command-line client sends the token" "raftqueue queues"
check "every command block of the guide was run" test "$(grep '^```.' "$guide" | grep -vc 'yaml$')" -eq "$blocks_run"
finish
