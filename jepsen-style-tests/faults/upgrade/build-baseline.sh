#!/usr/bin/env bash
# Builds the previous release into DIRECTORY, from the commit that is recorded below. The build uses the JIT compiler, because a
# native build takes several minutes longer and stores and sends the same bytes.
#
# Usage: build-baseline.sh DIRECTORY. Needs the repository's history.
set -euo pipefail

# The last commit whose newest cluster version is the oldest that the working tree supports (ClusterVersions.Oldest).
baseline=e638121d91a38dc18447972cd9565285436efa98

out="$(realpath "${1:?usage: build-baseline.sh DIRECTORY}")"
cd "$(dirname "$0")/../../.."
git cat-file -e "$baseline^{commit}" 2>/dev/null || {
  echo "commit $baseline is not in this clone; if the clone is shallow, run 'git fetch --unshallow'" >&2
  exit 1
}
source="$(mktemp -d)"
trap 'rm -rf "$source"' EXIT
git archive "$baseline" | tar -x -C "$source"
dotnet build "$source/src/RaftQueue" -c Release -v q -nologo -p:RunAnalyzers=false -o "$out"
