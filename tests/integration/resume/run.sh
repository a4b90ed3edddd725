#!/usr/bin/env bash
# Runs the import sample in all three languages on a three-node cluster, while its workers and the leader are killed.
#
# Usage: run.sh [LANGUAGE…]. Needs node, npm and the Debian package python3-aiohttp. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$scratch/python:$PWD/tests/integration/conformance/driver"
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE
[ $# -gt 0 ] || set -- dotnet python typescript
driver=""

clean_up() { [ -z "$driver" ] || stop_process "$driver"; }

build_dotnet() { dotnet build samples/import/dotnet/app -c Release -v q -nologo; }

build_python() { cp -r clients/python/src "$scratch/python" && /usr/bin/python3 -m compileall -q "$scratch/python"; }

build_typescript() {
  tests/scripts/typescript-client.sh "$scratch/typescript" && cp samples/import/typescript/worker.mjs "$scratch/typescript"
}

for language in "$@"; do
  "build_$language" >"$scratch/build.log" 2>&1 || abort "the $language sample builds" "$scratch/build.log"
done
publish "$scratch/bin"

/usr/bin/python3 tests/integration/resume/driver.py "$scratch" "$port" "$@" >"$scratch/report" &
driver=$!
wait "$driver"
code=$?
driver=""
cat "$scratch/report"
passed="$(grep -c '^ok ' "$scratch/report")"
failed="$(grep -c '^FAILED ' "$scratch/report")"
[ "$code" -eq 0 ] || abort "the driver runs all imports" "$scratch/node1.log"
finish
