#!/usr/bin/env bash
# Runs the examples of the previous release's guides, with that release's test scripts, against this release's nodes and clients.
# The only change to the examples is the target framework, which is an upgrade step in the changelog.
#
# Needs the repository's history, and what the examples and guides suites need. Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
tree="$scratch/tree"
product=(src clients/python/src clients/typescript/{src,build.mjs,package.json,package-lock.json,tsconfig.json})
product+=(Directory.* global.json .editorconfig)

on_failure() { tail -n 60 "$scratch/output" | sed 's/^/        /'; }

passes() { RAFTQUEUE_PUBLISHED="$scratch/bin" RAFTQUEUE_BUILT="" "$tree/$1" "${@:2}" >"$scratch/output" 2>&1 && tail -1 "$scratch/output"; }

publish "$scratch/bin"
mkdir "$tree"
git archive "$(awk '!/^#/ { print $2; exit }' tests/previous-release.txt)" | tar -x -C "$tree" ||
  abort "the clone has the previous release"
(cd "$tree" && rm -rf "${product[@]}")
git ls-files -z -- "${product[@]}" | xargs -0 cp --parents -t "$tree"
framework="$(grep -o '<TargetFramework>[^<]*' Directory.Build.props)"
sed -i "s/<TargetFramework>[^<]*/$framework/" "$tree/tests/integration/examples/run.sh"

check "the feature guides' programs in three languages" passes tests/integration/examples/run.sh
check "the guides' commands" passes tests/integration/guides/run.sh
check "the Python guides" passes clients/python/tests/ci.sh tests.package.test_docs
check "the TypeScript guides" passes clients/typescript/test/ci.sh test/package/process.test.mjs
finish
