# Shared by suites that start docker-compose.cluster.yml; source it from the repository root. Starts a Docker engine if none is
# running and builds an image of the program in the directory $publish. A missing base image is built locally instead of pulled.
# Logs are written to $scratch. A suite that calls build_image must call remove_containers before it exits.
export DOCKER_BUILDKIT=0 COMPOSE_DOCKER_CLI_BUILD=0 COMPOSE_FILE="$PWD/docker-compose.cluster.yml"
export COMPOSE_PROJECT_NAME="raftqueue-test-$$" RAFTQUEUE_IMAGE="raftqueue-test:$$" RAFTQUEUE_PORTS="${RAFTQUEUE_PORTS:-1880}"
BASE_TAG="raftqueue-base:bookworm-native"
export RAFTQUEUE_BASE="${RAFTQUEUE_BASE:-$BASE_TAG}" RAFTQUEUE_SDK="raftqueue-test-published:$$"
docker_pid=""
compose="docker-compose"
if docker compose version >/dev/null 2>&1; then compose="docker compose"; fi

compose() { $compose "$@"; }

start_docker() {
  docker info >/dev/null 2>&1 && return 0
  { iptables-save -t filter && iptables-save -t nat; } >"$scratch/iptables"
  setsid dockerd >"$scratch/dockerd.log" 2>&1 & # setsid shields the engine from Ctrl-C, so the containers can be removed first
  docker_pid=$!
  for _ in $(seq 150); do
    docker info >/dev/null 2>&1 && return 0
    kill -0 "$docker_pid" 2>/dev/null || break
    sleep 0.2
  done
  tail -5 "$scratch/dockerd.log"
  return 1
}

build_base() {
  docker image inspect "$RAFTQUEUE_BASE" >/dev/null 2>&1 && return 0
  [ "$RAFTQUEUE_BASE" = "$BASE_TAG" ] || return 1
  local root="$scratch/base"
  debootstrap --variant=minbase --include=ca-certificates,libssl3,tzdata bookworm "$root" \
    >"$scratch/debootstrap.log" 2>&1 || { tail -5 "$scratch/debootstrap.log"; return 1; }
  tar -C "$root" -c . | docker import - "$BASE_TAG" >/dev/null
}

build_published() { # replaces the SDK image of the Dockerfile's build stage with an image of the published program
  mkdir -p "$scratch/published"
  cp -r "$publish" "$scratch/published/out"
  printf 'FROM %s\nCOPY out /out\n' "$RAFTQUEUE_BASE" >"$scratch/published/Dockerfile"
  docker build -q -t "$RAFTQUEUE_SDK" "$scratch/published" >"$scratch/published.log" 2>&1
}

build_image() {
  start_docker || abort "dockerd starts"
  build_base || abort "the base image is built"
  build_published || abort "the published program is put into an image" "$scratch/published.log"
  compose build node1 >"$scratch/build.log" 2>&1 || abort "the image is built" "$scratch/build.log"
}

remove_containers() {
  local published image
  COMPOSE_PROFILES=five compose down -v --remove-orphans -t 5 >"$scratch/down.log" 2>&1
  published="$(docker image ls -q "$RAFTQUEUE_SDK" 2>/dev/null)"
  for image in $(docker image ls -qf dangling=true 2>/dev/null); do # the build stage leaves an untagged image
    [ -z "$published" ] || ! docker history -q "$image" | grep -q "$published" || docker image rm "$image" >/dev/null
  done
  docker image rm -f "$RAFTQUEUE_IMAGE" "$RAFTQUEUE_SDK" >/dev/null 2>&1
  [ -n "$docker_pid" ] || return 0
  { kill "$docker_pid" && wait "$docker_pid"; } 2>/dev/null
  # The engine does not remove its iptables rules and its bridge.
  iptables-restore <"$scratch/iptables"
  ip link delete docker0 2>/dev/null
}
