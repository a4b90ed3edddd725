#!/usr/bin/env bash
# Runs run.sh with the current releases of Celery and RQ instead of Debian's. Installing them takes about a minute, so this suite
# is part of `make soak`.
#
# Usage: current.sh [--jobs N]. Needs micromamba, and the programs that run.sh needs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh

command -v micromamba >/dev/null || abort "micromamba is installed"
micromamba create -q -y -p "$scratch/python" -c conda-forge python=3.13 celery=5.6.3 kombu=5.6.2 rq=2.4.1 redis-py=7.4.0 \
  >"$scratch/micromamba.log" 2>&1 || abort "micromamba installs Celery and RQ" "$scratch/micromamba.log"
RAFTQUEUE_IMPORT_PYTHON="$scratch/python/bin/python" tests/integration/import/run.sh "$@"
code=$?
rm -rf "$scratch"
exit "$code"
