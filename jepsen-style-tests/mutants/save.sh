#!/usr/bin/env bash
# After apply.sh: takes all that is not staged out of src, into patches in patches/, one for each project.
cd "$(dirname "$0")/../.." || exit 1
git diff --quiet -- src/RaftQueue.Primitives/RaftQueue.Primitives.csproj && { echo "the mistakes are not in src: apply.sh puts them there"; exit 1; }
find src -name '*.rej' | grep . && { echo "put in by hand what these hold, and delete them"; exit 1; }
for project in src/*; do
  patch="jepsen-style-tests/mutants/patches/$(basename "$project").patch"
  git diff --quiet -- "$project" || git diff -- "$project" | grep -v '^index ' >"$patch"
done
git checkout -q -- src
