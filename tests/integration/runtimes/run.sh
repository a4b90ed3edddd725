#!/usr/bin/env bash
# Tests the TypeScript client in workerd, Deno and Bun, and the Python worker with gevent's patches and with eager tasks.
#
# Usage: run.sh. Needs node, npm and micromamba. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
suite="$PWD/tests/integration/runtimes"
app="$scratch/app"
unset RAFTQUEUE_TOKEN_FILE
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" RAFTQUEUE_TOKEN="admin-token-of-the-runtimes-suite"
export PYTHONPATH="$suite" PYTHONDONTWRITEBYTECODE=1
export PATH="$scratch/runtimes/node_modules/.bin:$PATH"

on_failure() { tail -n 80 "$scratch/output"; }

quietly() { "$@" >"$scratch/output" 2>&1; }

passes() { quietly "$@" && skips_nothing "$scratch/output"; }

quietly npm install --prefix "$scratch/runtimes" --no-audit --no-fund --prefer-offline \
  workerd@1.20261217.1 deno@2.9.6 bun@1.5.0 || abort "npm installs the runtimes" "$scratch/output"
quietly micromamba create -y -q -p "$scratch/python" --override-channels -c conda-forge \
  python=3.14 aiohttp=3.13.5 gevent=25.9.1 eventlet=0.40.4 || abort "micromamba installs Python" "$scratch/output"
quietly tests/scripts/typescript-client.sh "$app" || abort "the package builds" "$scratch/output"
cp "$suite"/*.mjs clients/typescript/test/support.mjs "$app"
echo '{ "type": "module" }' >"$app/package.json"

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1 --token "$RAFTQUEUE_TOKEN"

for file in workerd workers; do
  check "$file" passes node --test --test-timeout=240000 --test-reporter=spec "$app/$file.test.mjs"
done
# The Python client's test package starts its own node.
export RAFTQUEUE_PUBLISHED="$scratch/bin"
for module in test_gevent test_eager_tasks; do
  check "$module" passes env -C clients/python timeout 600 "$scratch/python/bin/python" -m unittest "$module"
done
finish
