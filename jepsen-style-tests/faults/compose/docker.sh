# Shared by suites that start docker-compose.cluster.yml; source it from the repository root. Starts a Docker engine if none is
# running and builds an image of the program in the directory $publish. A missing base image is built locally instead of pulled.
# Logs go to $scratch. A suite that calls prepare_docker or build_image must call remove_containers before it exits.
# The classic builder is used because neither Debian 12 nor conda-forge has a Buildx plugin that Compose accepts.
export DOCKER_BUILDKIT=0 COMPOSE_FILE="$PWD/docker-compose.cluster.yml"
export COMPOSE_PROJECT_NAME="raftqueue-test-$$" RAFTQUEUE_IMAGE="raftqueue-test:$$" RAFTQUEUE_PORTS="${RAFTQUEUE_PORTS:-1880}"
BASE_TAG="raftqueue-base:bookworm-native"
export RAFTQUEUE_BASE="${RAFTQUEUE_BASE:-$BASE_TAG}" RAFTQUEUE_SDK="raftqueue-test-published:$$"
docker_pid=""

install_compose() { # Debian 12 has only Compose 1, which is not a plugin
  docker compose version >/dev/null 2>&1 && return 0
  export DOCKER_CONFIG="$scratch/docker-config"
  micromamba create -y -q -p "$scratch/compose" --override-channels -c conda-forge docker-compose=5.5.1 &&
    mkdir -p "$DOCKER_CONFIG/cli-plugins" && ln -s "$scratch/compose/bin/docker-compose" "$DOCKER_CONFIG/cli-plugins"
}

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
  cp -r "${publish:?}" "$scratch/published/out"
  printf 'FROM %s\nCOPY out /out\n' "$RAFTQUEUE_BASE" >"$scratch/published/Dockerfile"
  docker build -q -t "$RAFTQUEUE_SDK" "$scratch/published" >"$scratch/published.log" 2>&1 ||
    abort "the published program is put into an image" "$scratch/published.log"
}

prepare_docker() {
  install_compose >"$scratch/install.log" 2>&1 || abort "micromamba installs Docker Compose" "$scratch/install.log"
  start_docker || abort "dockerd starts"
  build_base || abort "the base image is built"
}

build_image() {
  prepare_docker
  build_published
  docker compose build >"$scratch/build.log" 2>&1 || abort "the image is built" "$scratch/build.log"
}

remove_containers() {
  local published image
  docker compose --profile five down -v --remove-orphans -t 0 >"$scratch/down.log" 2>&1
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
