#!/usr/bin/env bash
# Runs `npm test` for CI, which needs the last line to be "N passed, N failed".
#
# Usage: ci.sh [FILE…]. Needs node, npm and openssl.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh

count() { awk -v name="$1" '$2 == name && NF == 3 { count = $3 } END { print count + 0 }' "$scratch/output"; }

tests/scripts/node-tools.sh >"$scratch/output" 2>&1 || abort "npm installs the tools" "$scratch/output"
env -C clients/typescript npm test -- "$@" 2>&1 | tee "$scratch/output"
status=$?
passed="$(count pass)"
failed=$(($(count fail) + $(count cancelled)))
[ "$status" -eq 0 ] || [ "$failed" -gt 0 ] || abort "the tests run to the end"
skips_nothing "$scratch/output" || abort "no test is skipped"
finish
