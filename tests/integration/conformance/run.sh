#!/usr/bin/env bash
# Runs the same scenarios against the .NET, Python and TypeScript clients on a three-node cluster. README.md describes them.
#
# Options, which can be repeated: --language NAME and --scenario NAME. --programs N and --seed N select the generated programs.
# Needs node, npm and the Debian package python3-aiohttp. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
suite=tests/integration/conformance
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$scratch/python"
unset RAFTQUEUE_TOKEN_FILE
driver=""

clean_up() { [ -z "$driver" ] || stop_process "$driver"; }

log="$scratch/build.log"
tests/scripts/build.sh "$suite/dotnet" >"$log" 2>&1 || abort "the .NET program builds" "$log"
tests/scripts/typescript-client.sh "$scratch/typescript" >"$log" 2>&1 || abort "the TypeScript client builds" "$log"
cp "$suite"/typescript/*.mjs "$scratch/typescript"
cp -r clients/python/src "$scratch/python"
/usr/bin/python3 -m compileall -q "$scratch/python" >"$log" 2>&1 || abort "the Python client compiles" "$log"
publish "$scratch/bin"

touch "$scratch/report"
/usr/bin/python3 "$suite/driver/main.py" --scratch "$scratch" --port "$port" "$@" >"$scratch/report" &
driver=$!
tail -n +1 -s 0.2 -f --pid "$driver" "$scratch/report" &
wait "$driver"
code=$?
driver=""
wait
passed="$(grep -c '^ok ' "$scratch/report")"
failed="$(grep -c '^FAILED ' "$scratch/report")"
[ "$code" -eq 0 ] || abort "the driver runs all scenarios" "$scratch/node1.log"
finish
