#!/usr/bin/env bash
# Runs a command on this clone as root in a privileged Debian 12 container, because GitHub has no Debian runners. A workflow's
# `container` key would share the host's Docker engine, whose containers the fault suites could not reach.
#
# Usage: run.sh COMMAND…. Needs Docker. The files that the command creates belong to root.
set -euo pipefail
: "${1:?usage: run.sh COMMAND…}"
cd "$(dirname "$0")/../.."
docker build --tag raftqueue-ci --build-arg "SDK=$(sed -n 's/^ARG SDK=//p' Dockerfile)" .github/debian
exec docker run --rm --init --privileged --cgroupns host --shm-size 2g --volume "$PWD:/repository" --env CI raftqueue-ci \
  .github/debian/keep-logs.sh "$@"
