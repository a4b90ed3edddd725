#!/usr/bin/env bash
# Fills a cluster of a release with every stored feature, kills it, and saves it in tests/releases/data/VERSION. The release is
# the one in tests/previous-release.txt or, if that file does not list it, the working tree. See tests/releases/README.md.
#
# Usage: save-fixtures.sh VERSION. Needs node, npm and python3-aiohttp. RAFTQUEUE_PUBLISHED may name a build of that release.
set -euo pipefail
cd "$(dirname "$0")/../.."
version="${1:?usage: save-fixtures.sh VERSION}"
destination="$PWD/tests/releases/data/$version"
[ ! -e "$destination" ] || { echo "$destination exists, and a release's data must never change." >&2 && exit 1; }

sources="$PWD"
if grep -q "^$version " tests/previous-release.txt; then
  sources="$(tests/scripts/previous-release.sh --version "$version")"
  git ls-files tests/releases/workers | grep -v packages.lock.json | xargs cp --parents -t "$sources"
fi
grep -qF "<Version>$version</Version>" "$sources/Directory.Build.props" ||
  { echo "$version is neither an earlier release nor the version of the working tree." >&2 && exit 1; }

program="$(mktemp -d)"
trap 'rm -rf "$program"' EXIT
"$sources/tests/scripts/publish.sh" "$program" ordinary
# The stack traces in stored errors must not contain this machine's paths.
dotnet build "$sources/tests/releases/workers/dotnet" -c Release -v q -nologo -p:PathMap="$sources=/_" -p:RestoreLockedMode=false
dotnet run --project tests/releases/generator -c Release -- "$program/raftqueue" "$sources" "$destination"
