#!/usr/bin/env bash
# Runs run.sh against MySQL instead of MariaDB: the oldest and the newest release on conda-forge. Installing them takes a few
# minutes, so this suite is part of `make soak`.
#
# Usage: mysql.sh [OPTION of run.sh…]. Needs micromamba, and the programs that run.sh needs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh

command -v micromamba >/dev/null || abort "micromamba is installed"
chmod 711 "$scratch" # the server does not run as root
for version in 8.0.19 9.6.0; do
  micromamba create -q -y -p "$scratch/$version" -c conda-forge "mysql-server=$version" >"$scratch/micromamba.log" 2>&1 ||
    abort "micromamba installs MySQL $version" "$scratch/micromamba.log"
  check "the outbox works with MySQL $version" \
    env RAFTQUEUE_MYSQLD="$scratch/$version/bin/mysqld" tests/integration/outbox/run.sh --only mysql "$@"
done
finish
