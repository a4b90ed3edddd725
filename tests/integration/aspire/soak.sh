#!/usr/bin/env bash
# Runs the test of the Aspire sample: its AppHost starts `raftqueue dev` and a web application, which completes a job and finds it
# again after a restart on other ports. It runs weekly, because Aspire's packages are too large for every CI run.
# Usage: soak.sh. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh

on_failure() { tail -n 60 "$scratch/test.log"; }

test_passes() {
  PATH="$scratch/bin:$PATH" dotnet test samples/aspire/tests -c Release --nologo >"$scratch/test.log" 2>&1 &&
    grep -q '^Passed!' "$scratch/test.log"
}

publish "$scratch/bin"
check "the AppHost completes a job and finds it after a restart on other ports" test_passes
finish
