#!/usr/bin/env bash
# build.sh PROJECT: builds the project with the mutants of patches/, in a copy of the sources under out/mutants. The copy is reused
# while the sources are unchanged, so the suites that need mutants compile them only once.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
patches=(jepsen-style-tests/mutants/patches/*.patch)
conflicts="$(cat "${patches[@]}" | git apply --check 2>&1)" || {
  echo "FAILED  the mutant patches no longer apply; jepsen-style-tests/mutants/apply.sh explains how to update them:"
  echo "$conflicts"
  exit 1
}

# The mutants and previous-logs suites can run at the same time. The compiler server must not inherit the lock.
mkdir -p out && exec {lock}>out/mutants.lock && flock "$lock" || exit 1

sources() { tar -c --sort=name --exclude=.git --exclude=bin --exclude=obj --exclude=out "$@" .; }

hash="$(sources --mtime=@0 | sha256sum)"
if [ "$hash" != "$(cat out/mutants/sources.sha256 2>/dev/null)" ]; then
  rm -rf out/mutants
  mkdir -p out/mutants
  sources | tar -x -C out/mutants && git apply --directory=out/mutants "${patches[@]}" || exit 1
  echo "$hash" >out/mutants/sources.sha256
fi
dotnet build -c Mutants -v q -nologo -p:RunAnalyzers=false "out/mutants/$1" {lock}>&-
