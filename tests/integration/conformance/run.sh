#!/usr/bin/env bash
# Runs the same scenarios against the .NET, Python and TypeScript clients on a three-node cluster. README.md describes them.
#
# Options, which can be repeated: --language NAME and --scenario NAME. --programs N and --seed N select the generated programs.
# With --begun-by SOURCE-DIRECTORY as the first option, the workers of that release run the generated programs until a stop.
# Needs node, npm and the Debian package python3-aiohttp. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
suite=tests/integration/conformance
export PYTHONDONTWRITEBYTECODE=1
unset RAFTQUEUE_TOKEN_FILE
driver=""

clean_up() { [ -z "$driver" ] || stop_process "$driver"; }

build_programs() ( # build_programs SOURCE-DIRECTORY DIRECTORY
  mkdir -p "$2" && tests/scripts/with-sdk.sh "$1" tests/scripts/build.sh "$suite/dotnet" && cd "$1" &&
    tests/scripts/typescript-client.sh "$2/typescript" &&
    cp "$suite"/typescript/*.mjs "$2/typescript" &&
    cp -r clients/python/src "$2/python" &&
    /usr/bin/python3 -m compileall -q "$2/python"
) >"$scratch/build.log" 2>&1

build_programs . "$scratch" || abort "the programs build" "$scratch/build.log"
if [ "${1:-}" = --begun-by ]; then
  RAFTQUEUE_BUILT="" build_programs "$2" "$scratch/previous" || abort "the earlier programs build" "$scratch/build.log"
fi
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
