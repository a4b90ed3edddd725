#!/usr/bin/env bash
# Runs `make release` for this machine's system, installs the executable, the image and the chart as docs/operations/installing.md
# describes, and runs the README's first job. The release compiles everything, so only `make soak` runs this suite. The suite
# "packages" installs the other artifacts.
#
# Needs root, make, gcc, curl, jq, unzip, npm, docker, debootstrap if there is no base image, and helm or micromamba. Removes the
# image that it builds. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/integration/release/empty.sh
. jepsen-style-tests/faults/compose/docker.sh
dotnet restore src/RaftQueue -v q
. packaging/artifacts.sh
image="raftqueue:$version"
container="raftqueue-release-$$"
remove_image=false

clean_up() {
  docker rm -fv "$container" >/dev/null 2>&1
  ! $remove_image || docker image rm "$image" >/dev/null 2>&1
  remove_containers
}

quietly() { "$@" >"$scratch/output" 2>&1; }

release() { quietly make release SYSTEMS="$native_system" RELEASE_DIRECTORY="$out"; }

is_refused() { ! release && grep -qF "$1" "$scratch/output" && [ ! -e "$out" ]; } # is_refused MESSAGE

fails_without_helm() {
  mkdir "$scratch/tools"
  ln -s "$(command -v make)" "$(command -v dotnet)" /usr/bin/{realpath,dirname} /bin/bash "$scratch/tools"
  PATH="$scratch/tools" release
  grep -qF "'helm' is not on the PATH" "$scratch/output" && [ ! -e "$out" ]
}

fails_with_another_chart_version() (
  sed 's/^version:.*/version: 0.0.1/' "$chart_file" >"$scratch/Chart.yaml"
  export -f quietly release is_refused
  export scratch out native_system
  unshare --mount bash -c "mount --bind '$scratch/Chart.yaml' $chart_file && is_refused \"is '0.0.1', but the program's version\""
)

# shellcheck disable=SC2010 # the names of artifacts have no special characters
checksums_cover_every_file() { diff <(ls "$out" | grep -vx SHA256SUMS) <(cut -c 67- "$out/SHA256SUMS") >"$scratch/output"; }

sbom_lists() { # sbom_lists PROGRAM COMPONENT…: also checks that the dependency graph refers only to listed components
  quietly jq -e '($ARGS.positional - [.components[].name] == [])
    and ([.dependencies[] | .ref, .dependsOn[]] - [.metadata.component, .components[] | .["bom-ref"]] == [])' \
    "$out/$1-$version.cdx.json" --args "${@:2}"
}

libraries_embed_their_sources() {
  cp tests/integration/release/Symbols.cs "$home" &&
    online 'for library in release/RaftQueue.{AspNetCore,Client,Embedded,Extensions,Hangfire,Outbox,Testing}.*.nupkg; do
        unzip -qoj "$library" "lib/*.dll" -d libraries
      done
      dotnet run Symbols.cs -- libraries/RaftQueue.*.dll'
}

load_image() {
  local commands
  commands="$(shell_blocks docs/operations/installing.md "Load the container image")" && docker image rm "$image" >/dev/null &&
    quietly env -C "$home" HOME="$home" bash -ec "${commands//linux-x64/$native_system}"
}

has_label() { [ "$(docker inspect -f "{{index .Config.Labels \"org.opencontainers.image.$1\"}}" "$image")" = "$2" ]; }

image_runs_first_job() {
  quietly docker run -d --pull never --name "$container" --network none "$image" dev --data /var/lib/raftqueue/dev &&
    quietly nsenter --net --target "$(docker inspect -f '{{.State.Pid}}' "$container")" bash "$scratch/first-job.sh" \
      "raftqueue() { docker exec $container /opt/raftqueue/raftqueue \"\$@\"; }; $first_job"
}

image_has_notices() { quietly docker cp "$container:/opt/raftqueue" "$scratch/opt" && has_notices "$scratch/opt" Npgsql Preact; }

chart_uses_image() {
  install_by_guide offline "Install the Helm chart" && quietly ls "$home/raftqueue/update-pods.sh" &&
    quietly helm template queue "$home/raftqueue" --set image.repository=raftqueue,secretName=secrets &&
    grep -qE "image: \"?$image\"?$" "$scratch/output"
}

if ! command -v helm >/dev/null; then
  quietly micromamba create -y -q -p "$scratch/conda" --override-channels -c conda-forge kubernetes-helm=4.2.0 ||
    abort "Helm is on the PATH, or micromamba installs it" "$scratch/output"
  PATH="$PATH:$scratch/conda/bin"
fi
chart_file=cluster-config/helm/raftqueue/Chart.yaml
start_docker || abort "dockerd starts"
build_base || abort "the base image is built"
! quietly docker image inspect "$image" || abort "the image $image, which this suite would replace, does not exist"
remove_image=true

check "a release without Helm fails and names it" fails_without_helm
check "a release fails if the chart has another version" fails_with_another_chart_version
release || abort "make release succeeds" "$scratch/output"
new_home
check "the checksums match" install_by_guide offline "Verify the files"
check "the checksums cover every file" checksums_cover_every_file
check "the release has the wheel and the npm package" quietly ls "$out"/*.whl "$out/raftqueue-$version-npm.tgz"
check "the SBOM lists the packages, the runtime and the dashboard's libraries" \
  sbom_lists raftqueue Npgsql Cronos "Microsoft."{NETCore,AspNetCore}".App.Runtime.$native_system" preact htm uplot \
    @dagrejs/{dagre,graphlib}
check "the Kafka tool has its own SBOM" sbom_lists raftqueue-kafka Confluent.Kafka librdkafka.redist
check "the chart deploys the image of the release" chart_uses_image

check_archive
check "the libraries embed their symbols and sources, without this machine's paths" libraries_embed_their_sources

check "the image is loaded as the guide describes" load_image
check "the image is labeled with its version" has_label version "$version"
check "the image runs the README's first job" image_runs_first_job
check "the image has the license and the notices" image_has_notices
finish
