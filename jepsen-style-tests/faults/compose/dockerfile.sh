#!/usr/bin/env bash
# Builds the Dockerfile from the sources, including the `dotnet publish` that run.sh skips, and runs a job on the resulting
# cluster. The SDK image is Debian with gcc, this machine's .NET SDK and the restored packages, so no image is pulled.
#
# Needs debootstrap, the .NET SDK and what run.sh needs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. jepsen-style-tests/faults/compose/docker.sh

clean_up() { remove_containers; }

on_failure() { tail -20 "$scratch/output"; }

quietly() { "$@" </dev/null >"$scratch/output" 2>&1; }

build_sdk() {
  local root="$scratch/sdk"
  debootstrap --variant=minbase --include=ca-certificates,libssl3,libicu72,gcc,libc6-dev bookworm "$root" &&
    cp -a "$(dirname "$(realpath "$(command -v dotnet)")")" "$root/opt/dotnet" && ln -s /opt/dotnet/dotnet "$root/usr/bin" &&
    dotnet restore src/RaftQueue -p:RuntimeIdentifier="linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')" \
      --packages "$root/root/.nuget/packages" --artifacts-path "$scratch/artifacts" &&
    tar -C "$root" -c . | docker import - "$RAFTQUEUE_SDK"
}

compiles() { quietly docker compose build node1 && grep -q 'RaftQueue -> /out' "$scratch/output"; }

runs_a_job() {
  quietly docker compose run --rm -T cli enqueue mail '"from the sources"' &&
    quietly docker compose run --rm -T cli work mail --once -- cat && grep -q ' succeeded' "$scratch/output"
}

prepare_docker
quietly build_sdk || abort "the SDK image is built" "$scratch/output"
check "the build stage compiles the program" compiles
check "three nodes start" quietly docker compose up -d --no-build --wait
check "they run a job" runs_a_job
finish
