#!/usr/bin/env bash
# Runs run.sh against MySQL instead of MariaDB: 5.7, 8.0 and the newest release on conda-forge. Installing them takes a few
# minutes, so this suite is part of `make soak`.
#
# Usage: mysql.sh [OPTION of run.sh…]. Needs micromamba, and the programs that run.sh needs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh

command -v micromamba >/dev/null || abort "micromamba is installed"
chmod 711 "$scratch" # the server does not run as root
for package in mysql=5.7.20 mysql-server=8.0.19 mysql-server=9.6.0; do
  version="${package#*=}"
  micromamba create -q -y -p "$scratch/$version" -c conda-forge "$package" >"$scratch/micromamba.log" 2>&1 ||
    abort "micromamba installs MySQL $version" "$scratch/micromamba.log"
  check "the outbox works with MySQL $version" \
    env RAFTQUEUE_MYSQLD="$scratch/$version/bin/mysqld" tests/integration/outbox/run.sh --only mysql "$@"
done
finish
