#!/usr/bin/env bash
# Extracts the newest release in tests/previous-release.txt from the repository's history, builds the requested parts, and prints
# the directory, which is a cache. The parts are "program", the native executable in out/program, and "embedded", the packages of
# an embedded node in out/embedded. Their version is 0.0.0-COMMIT, so that NuGet's cache never mistakes them for a published
# release.
#
# Usage: previous-release.sh [--version VERSION] [PART…]
set -euo pipefail
cd "$(dirname "$0")/../.."
select=(head -1)
[ "${1:-}" != --version ] || { select=(grep "^$2 ") && shift 2; }
read -r version commit < <(grep -v '^#' tests/previous-release.txt | "${select[@]}") ||
  { echo "tests/previous-release.txt does not list that release." >&2 && exit 1; }
directory="$PWD/out/previous/$commit"
with_sdk=("$PWD/tests/scripts/with-sdk.sh" "$directory")
unset RAFTQUEUE_PUBLISHED RAFTQUEUE_BUILT

sources() { # sources DIRECTORY
  git cat-file -e "$commit" 2>/dev/null ||
    { echo "This clone lacks release $version (commit $commit). Run 'git fetch --unshallow'." && exit 1; }
  git archive "$commit" | tar -x -C "$1"
}

program() { "${with_sdk[@]}" tests/scripts/publish.sh "$1"; } # program DIRECTORY

embedded() { # embedded DIRECTORY
  local name
  for name in Client Extensions.Hosting Embedded; do
    "${with_sdk[@]}" dotnet pack "src/RaftQueue.$name" -c Release -v q -nologo -o "$1" -p:PackageVersion="0.0.0-$commit" \
      -p:RestoreLockedMode=false -p:NuGetLockFilePath=obj/suite.lock.json --artifacts-path out/embedded-artifacts
  done
}

cached() { # cached FUNCTION DIRECTORY: an interrupted build is never mistaken for a complete one
  [ ! -d "$2" ] || return 0
  echo "Preparing the $1 of release $version."
  rm -rf "$2.partial"
  mkdir -p "$2.partial"
  "$1" "$2.partial"
  mv "$2.partial" "$2"
}

cached sources "$directory" >&2
cd "$directory"
for part in "$@"; do cached "$part" "$directory/out/$part" >&2; done
echo "$directory"
