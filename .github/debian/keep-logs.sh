#!/usr/bin/env bash
# Runs a command. If it fails, saves the logs and reports that the suites left in the temporary directory, which is deleted with
# the container, as out/logs.tar.gz.
#
# Usage: keep-logs.sh COMMAND…
set -uo pipefail
"$@" && exit
code=$?
mkdir -p out/suites
find "${TMPDIR:-/tmp}" out/suites -maxdepth 5 -name node_modules -prune -o \
  -type f \( -name '*.log' -o -name '*.trx' -o -name 'raftqueue-*' \) -size -100M -print0 |
  tar --create --gzip --file out/logs.tar.gz --null --files-from -
exit "$code"
