#!/usr/bin/env bash
# Runs the generated programs as workflows on a Temporal development server, and compares them with the model against which the
# conformance suite checks our workers. This suite runs weekly, and in the soak if the code for steps has changed.
#
# Usage: run.sh [--programs N] [--seed N]. Needs micromamba, node and npm. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
suite=tests/integration/conformance
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$suite/driver" TEMPORAL_ADDRESS="127.0.0.1:$port" no_proxy=127.0.0.1
temporal="$scratch/server/bin/temporal"
server=""

clean_up() { [ -z "$server" ] || stop_process "$server"; }

is_ready() { "$temporal" workflow list >/dev/null 2>&1; }

log="$scratch/install.log"
micromamba create -y -q -p "$scratch/server" --override-channels -c conda-forge temporalio-cli=1.7.0 >"$log" 2>&1 ||
  abort "micromamba installs Temporal" "$log"
cp "$suite"/temporal/*.{js,json} "$scratch"
(cd "$scratch" && npm ci --ignore-scripts --no-audit --no-fund) >"$log" 2>&1 || abort "npm installs Temporal's SDK" "$log"

"$temporal" server start-dev --headless --ip 127.0.0.1 --port "$port" >"$scratch/server.log" 2>&1 &
server=$!
await 60 is_ready || abort "Temporal starts" "$scratch/server.log"

python3 -m programs.temporal --interpreter "$scratch/interpreter.js" "$@" 2>"$scratch/worker.log" | tee "$scratch/report"
code=$?
passed="$(grep -c '^ok ' "$scratch/report")"
failed="$(grep -c '^FAILED ' "$scratch/report")"
[ "$code" -eq 0 ] || abort "the driver runs all programs" "$scratch/worker.log"
finish
