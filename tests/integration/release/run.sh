#!/usr/bin/env bash
# Packages the existing build as an archive and as a .NET tool, installs each into an empty environment as
# docs/operations/installing.md describes, and runs the README's first job. full.sh tests a complete release.
#
# Needs root, curl, jq, unzip and a build of the solution. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/integration/release/empty.sh
. packaging/artifacts.sh
work="$scratch/work"

nothing_contains_hangfire() {
  local package
  for package in "$out"/*.nupkg; do unzip -Z1 "$package" || return 1; done >"$scratch/output"
  ! grep -qE '(^|/)Hangfire\.' "$scratch/output" && ! grep -rqF Hangfire.Core "$work/raftqueue-$version-$native_system"
}

requires_patched_json() {
  unzip -p "$out/RaftQueue.Hangfire.$version.nupkg" '*.nuspec' >"$scratch/output" &&
    grep -q '<dependency id="Newtonsoft.Json" version="13\.' "$scratch/output"
}

requires_exact_version() {
  unzip -p "$out/RaftQueue.Hangfire.$version.nupkg" '*.nuspec' >"$scratch/output" &&
    grep -qF "<dependency id=\"RaftQueue.Extensions.Hosting\" version=\"[$version]\"" "$scratch/output"
}

mkdir "$out" "$work"
publish "$work/raftqueue-$version-$native_system"
(set -e; pack RaftQueue; pack RaftQueue.Hangfire; archive "$native_system") >"$scratch/output" 2>&1
[ $? -eq 0 ] || abort "the build is packaged" "$scratch/output" # `set -e` has no effect on the left of `||`
check_archive
check_tool
check "no artifact contains Hangfire, which is licensed under the LGPL" nothing_contains_hangfire
check "the Hangfire package requires a patched Newtonsoft.Json" requires_patched_json
check "a library requires the exact version of the RaftQueue library that it uses" requires_exact_version
finish
