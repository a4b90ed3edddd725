#!/usr/bin/env bash
# Builds the TypeScript client, checks its types and the examples in its documentation, and runs the *.test.mjs files against a
# node that has two shards and requires a token.
#
# Usage: run.sh. Needs node, npm and openssl. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
package="$PWD/clients/typescript"
app="$scratch/app"
unset RAFTQUEUE_TOKEN_FILE
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" RAFTQUEUE_TOKEN="admin-token-of-the-typescript-suite"

on_failure() { tail -n 40 "$scratch/output"; }

in_app() { env -C "$app" "$@" >"$scratch/output" 2>&1; }

publish "$scratch/bin"
RaftQueue__Shards=2 start_dev "$scratch/data" --nodes 1 --token "$RAFTQUEUE_TOKEN"

tests/scripts/typescript-client.sh "$app" >"$scratch/output" 2>&1 || abort "the package builds" "$scratch/output"
cp -r tests/integration/typescript/{*.mjs,*.ts,resume} "$app"
ln -s "$package"/node_modules/{@types,fast-check,undici} "$app/node_modules"
echo '{ "type": "module" }' >"$app/package.json"
in_app openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 \
  -keyout key.pem -out ca.pem || abort "a certificate is created" "$scratch/output"

examples_compile() {
  in_app node extract-examples.mjs "$PWD"/docs/{README,guides/{typescript,final-failures}}.md \
    "$PWD"/docs/guides/typescript/{configuration,enqueue,handlers,long-jobs,managing,middleware,workers}.md \
    "$package/README.md" &&
    in_app "$package/node_modules/.bin/tsc" --strict --module nodenext --types node "$app"/*.ts
}

sample_has_no_type_errors() {
  cp samples/import/typescript/worker.mjs "$app/sample.mjs" &&
    in_app "$package/node_modules/.bin/tsc" --strict --noEmit --checkJs --module nodenext --types node sample.mjs
}

types_match_the_api() {
  in_app node openapi-types.mjs "$PWD/src/RaftQueue.Server/OpenApi/v1.json" &&
    in_app "$package/node_modules/.bin/tsc" --strict --noEmit --module nodenext --types node openapi.ts
}

has_the_version_of_the_program() {
  in_app grep -F "<Version>$(node -p "require('$package/package.json').version")</Version>" "$PWD/Directory.Build.props"
}

check "the package has the version of the program" has_the_version_of_the_program
check "the modules have no import cycles" in_app node import-cycles.mjs "$package"/src/*.ts
check "the examples compile, and wrong payloads do not" examples_compile
check "the import sample has no type errors" sample_has_no_type_errors
check "the types have every field of the OpenAPI document" types_match_the_api

# The timeout also ends a file whose tests have passed, but whose process a timer or a socket keeps alive.
in_app node --test --test-concurrency=4 --test-timeout=240000 --test-reporter=spec "$app"/{,resume/}*.test.mjs
status=$?
cat "$scratch/output"
passed=$((passed + $(awk '$2 == "pass" && NF == 3 { count = $3 } END { print count + 0 }' "$scratch/output")))
[ "$status" -eq 0 ] || abort "all tests pass"
finish
