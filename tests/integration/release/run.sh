#!/usr/bin/env bash
# Packages the existing build as an archive and as a .NET tool, installs each into an empty environment as
# docs/operations/installing.md describes, and runs the README's first job. full.sh tests a complete release.
#
# Needs root, curl, jq and a build of the solution. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/integration/release/empty.sh
. packaging/artifacts.sh
work="$scratch/work"

mkdir "$out" "$work"
publish "$work/raftqueue-$version-$native_system"
(set -e; pack RaftQueue; archive "$native_system") >"$scratch/output" 2>&1
[ $? -eq 0 ] || abort "the build is packaged" "$scratch/output" # `set -e` has no effect on the left of `||`
check_archive
check_tool
finish
