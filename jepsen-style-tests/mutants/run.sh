#!/usr/bin/env bash
# Activates the mutants one at a time in a separate build and checks that the simulation catches each. Reports the violated
# property and the number of runs needed, and checks that a failure shrinks to a few faults. Ends with "N passed, N failed".
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
jepsen-style-tests/mutants/build.sh jepsen-style-tests/Simulation || { echo "0 passed, 1 failed"; exit 1; }
exec dotnet run -c Mutants --no-build --project out/mutants/jepsen-style-tests/Simulation -- --mutants "$@"
