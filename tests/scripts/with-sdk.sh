#!/usr/bin/env bash
# Runs a command in the sources of an earlier commit, with a .NET SDK that their global.json accepts. If none is installed, it
# fetches one from conda-forge into out/tools, so that an earlier release is always built for the runtime that it shipped with.
#
# Usage: with-sdk.sh DIRECTORY COMMAND…
set -euo pipefail
tools="$(cd "$(dirname "$0")/../.." && pwd)/out/tools"
cd "$1"
shift
if ! dotnet --version >/dev/null 2>&1; then
  major="$(jq -r .sdk.version global.json | cut -d. -f1)"
  export DOTNET_ROOT="$tools/dotnet-$major/lib/dotnet"
  [ -x "$DOTNET_ROOT/dotnet" ] ||
    micromamba create -y -q -p "$tools/dotnet-$major" --override-channels -c conda-forge "dotnet-sdk=$major" >&2
  PATH="$DOTNET_ROOT:$PATH"
  # `dotnet test` passes the paths of its own SDK to the suites.
  unset MSBuildExtensionsPath MSBuildSDKsPath MSBUILD_EXE_PATH DOTNET_HOST_PATH DOTNET_ROOT_X64 DOTNET_ROOT_ARM64
fi
exec "$@"
