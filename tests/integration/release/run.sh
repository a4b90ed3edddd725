#!/usr/bin/env bash
# Archives the native executable, installs it into an empty environment as docs/operations/installing.md describes, and runs the
# README's first job. full.sh tests a complete release.
#
# Needs root, curl, jq and a build of the solution. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/integration/release/empty.sh
. packaging/artifacts.sh
work="$scratch/work"

lacks_hangfire() { ! grep -rqF Hangfire.Core "$work/raftqueue-$version-$native_system"; }

mkdir "$out" "$work"
publish "$work/raftqueue-$version-$native_system"
(set -e; archive "$native_system") >"$scratch/output" 2>&1
# shellcheck disable=SC2181 # `set -e` has no effect on the left of `||`
[ $? -eq 0 ] || abort "the build is packaged" "$scratch/output"
check_archive
check "the archive does not contain Hangfire, which is licensed under the LGPL" lacks_hangfire
finish
