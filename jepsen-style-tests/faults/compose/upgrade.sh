#!/usr/bin/env bash
# Starts a Compose cluster of the previous release, and runs the commands of docs/operations/upgrading.md while that release's
# Python client runs sagas with default settings.
#
# Needs the repository's history, python3-aiohttp, and what run.sh needs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/markdown.sh
. jepsen-style-tests/faults/compose/docker.sh
load=""

clean_up() {
  [ -z "$load" ] || kill -9 "$load" 2>/dev/null
  remove_containers
}

on_failure() { tail -n 20 "$scratch"/{guide,load}.log; }

cluster_has() { curl -fsS --noproxy '*' "http://127.0.0.1:${RAFTQUEUE_PORTS}1/v1/cluster" | jq -e "$1" >/dev/null; }

follow_guide() {
  local commands
  commands="$(shell_blocks docs/operations/upgrading.md "With Docker Compose")" &&
    bash -ec "$commands" </dev/null >"$scratch/guide.log" 2>&1
}

runs_new_image() { [ "$(docker ps -q --filter "ancestor=$RAFTQUEUE_IMAGE" | wc -l)" -eq 3 ]; }

previous="$(tests/scripts/previous-release.sh program)" || abort "the previous release builds"
publish "$scratch/program"
publish="$previous/out/program" build_image
# The Compose guide adds the user's own services to the project, and the upgrade must leave them alone.
echo "services: { app: { image: $RAFTQUEUE_BASE, command: sleep infinity, networks: [clients] } }" >"$scratch/app.yml"
COMPOSE_FILE+=":$scratch/app.yml"
docker compose -f "$previous/docker-compose.cluster.yml" -f "$scratch/app.yml" up -d --wait >"$scratch/up.log" 2>&1 ||
  abort "the previous release starts" "$scratch/up.log"
rm -r "$scratch/published"
publish="$scratch/program" build_published

RAFTQUEUE_SERVER="$(echo "http://127.0.0.1:$RAFTQUEUE_PORTS"{1,2,3} | tr ' ' ,)" PYTHONPATH="$previous/clients/python/src" \
  /usr/bin/python3 -Bu jepsen-style-tests/faults/compose/sagas.py "$scratch/stop" >"$scratch/load.log" 2>&1 &
load=$!
await 120 grep -qs asleep "$scratch/load.log" || abort "the sagas begin" "$scratch/load.log"
check "the guide's commands succeed" follow_guide
check "every node runs the new image" runs_new_image
check "the cluster has the newest version" cluster_has '.clusterVersion == ([.. | .maxClusterVersion? | numbers] | max)'
touch "$scratch/stop"
check "no call fails, no confirmed job is lost, and the sleeping sagas finish" wait "$load"
load=""
tail -1 "$scratch/load.log"
finish
