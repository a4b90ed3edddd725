#!/usr/bin/env bash
# Runs the examples of the previous release's guides, with that release's test scripts, against this release's nodes and clients.
# The examples change only by the changelog's upgrade steps.
#
# Needs the repository's history, and what the examples and guides suites need. Ends with "N passed, N failed".
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
tree="$scratch/tree"
product=(src clients/python/src clients/typescript/{src,build.mjs,package.json,package-lock.json,tsconfig.json})
product+=(Directory.* global.json .editorconfig)

on_failure() { grep -v '^ok ' "$scratch/output" | tail -n 100 | sed 's/^/        /'; }

passes() { # passes SCRIPT ARGUMENT…
  RAFTQUEUE_PUBLISHED="$scratch/bin" RAFTQUEUE_BUILT="" "$tree/$1" "${@:2}" >"$scratch/output" 2>&1 && tail -1 "$scratch/output"
}

publish "$scratch/bin"
mkdir "$tree"
git archive "$(awk '!/^#/ { print $2; exit }' tests/previous-release.txt)" | tar -x -C "$tree" ||
  abort "the clone has the previous release"
(cd "$tree" && rm -rf "${product[@]}")
git ls-files -z -- "${product[@]}" | xargs -0 cp --parents -t "$tree"

# The upgrade steps: the target framework, the level of Python's logger, and a retry of the sagas that are no longer dead letters.
framework="$(sed -n 's/.*<TargetFramework>\(.*\)<.*/\1/p' Directory.Build.props)"
sed -i "s/net[0-9]*\.0/$framework/" "$tree"/tests/integration/examples/{run.sh,example.py}
sed -i -E 's/^( *)logg(er|ing)\.info\(/\1logger = logging.getLogger(__name__); logger.setLevel(logging.INFO); logger.info(/' \
  "$tree"/docs/guides/{job-logs,python/handlers}.md
cp tests/integration/examples/service_tests.py "$tree/tests/integration/examples"

check "the feature guides' programs in three languages" passes tests/integration/examples/run.sh
check "the guides' commands" passes tests/integration/guides/run.sh
check "the Python guides" passes clients/python/tests/ci.sh tests.package.test_docs
check "the TypeScript guides" passes clients/typescript/test/ci.sh '--test-name-pattern=guide|examples' \
  test/package/{process,types}.test.mjs
finish
