#!/usr/bin/env bash
# Runs `python -m unittest` for CI, which needs the last line to be "N passed, N failed".
#
# Usage: ci.sh [TEST…]. Needs openssl and the Debian packages python3-aiohttp, python3-hypothesis and mypy. PYTHON names another
# interpreter that has these libraries.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh

env -C clients/python timeout --foreground 1800 "${PYTHON:-/usr/bin/python3}" -m unittest --verbose "$@" 2>&1 |
  tee "$scratch/output"
status=$?
total="$(sed -nE 's/^Ran ([0-9]+) tests? in .*/\1/p' "$scratch/output")"
# A test is listed once for each of its subtests that failed.
failed="$(awk '/^(FAIL|ERROR): / && !seen[$3]++ { count++ } END { print count + 0 }' "$scratch/output")"
passed=$((total > failed ? total - failed : 0))
[ "$status" -eq 0 ] || [ "$failed" -gt 0 ] || abort "the tests run to the end"
skips_nothing "$scratch/output" || abort "no test is skipped"
finish
