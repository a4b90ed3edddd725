#!/usr/bin/env bash
# Run this after apply.sh. Moves all unstaged changes from src into patches/, with one patch per project.
cd "$(dirname "$0")/../.." || exit 1
git diff --quiet -- src/RaftQueue.Primitives/RaftQueue.Primitives.csproj &&
  { echo "the mutants are not applied to src: run apply.sh first"; exit 1; }
find src -name '*.rej' | grep . && { echo "apply the hunks in these files manually, then delete the files"; exit 1; }
for project in src/*; do
  patch="jepsen-style-tests/mutants/patches/$(basename "$project").patch"
  git diff --quiet -- "$project" || git diff -- "$project" | grep -v '^index ' >"$patch"
done
git checkout -q -- src
