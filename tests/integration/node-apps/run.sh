#!/usr/bin/env bash
# Tests the TypeScript client with the libraries in package.json. The *.test.mjs files run against one node
# and PostgreSQL, and can import ./support.mjs of the client's own tests.
#
# Usage: run.sh [FILE…], where a FILE is the name of a test file. Needs Node.js, curl and postgresql.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
suite="$PWD/tests/integration/node-apps"
libraries="$PWD/out/tools/node-apps"
app="$scratch/app"
unset RAFTQUEUE_TOKEN_FILE
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" RAFTQUEUE_TOKEN="admin-token-of-the-node-apps-suite"
export DATABASE_URL="postgres://shop@127.0.0.1:$((port + 2))/postgres" REPOSITORY="$PWD"
export PATH="$scratch/bin:$scratch/node_modules/.bin:$PATH"

clean_up() {
  stop_dev
  [ -z "$database_pid" ] || stop_process "$database_pid"
}

quietly() { "$@" >"$scratch/output" 2>&1; }

install_libraries() {
  cmp -s "$suite/package-lock.json" "$libraries/node_modules/.installed-lock.json" && return
  mkdir -p "$libraries" && cp "$suite"/package{,-lock}.json "$libraries" &&
    env -C "$libraries" npm ci --no-audit --no-fund --ignore-scripts --prefer-offline &&
    cp "$suite/package-lock.json" "$libraries/node_modules/.installed-lock.json"
}

quietly install_libraries || abort "npm installs the libraries" "$scratch/output"
ln -s "$libraries/node_modules" "$scratch"

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1 --token "$RAFTQUEUE_TOKEN"

quietly tests/scripts/typescript-client.sh "$app" || abort "the package builds" "$scratch/output"
cp -r "$suite"/* clients/typescript/test/support.mjs docs/guides/typescript/{middleware,types}.md "$app"
start_database postgres $((port + 2)) || abort "PostgreSQL starts" "$scratch/postgres.log"

quietly env -C "$app" node --test --test-concurrency=2 --test-timeout=240000 --test-reporter=spec "${@:-*.test.mjs}"
status=$?
cat "$scratch/output"
passed=$((passed + $(awk '$2 == "pass" && NF == 3 { count = $3 } END { print count + 0 }' "$scratch/output")))
[ "$status" -eq 0 ] || abort "all tests pass"
skips_nothing "$scratch/output" || abort "no test is skipped"
finish
