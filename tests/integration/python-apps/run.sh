#!/usr/bin/env bash
# Tests the Python client with current frameworks and libraries, and runs the tests of the Django and FastAPI samples.
# This suite runs weekly.
#
# Usage: run.sh [PATH…], where a path is a test file or a sample's folder, relative to the repository. Needs micromamba, npm,
# curl, memcached and postgresql. Set RAFTQUEUE_PYTHON_APPS_PREFIX to a directory to keep the environment between runs.
# Ends with "N passed, N failed".
#
# The tests find a node in RAFTQUEUE_SERVER, PostgreSQL in the PG… variables, and raftqueue, mypy and pyright on the PATH.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
suite=tests/integration/python-apps
prefix="${RAFTQUEUE_PYTHON_APPS_PREFIX:-$scratch/conda}"
packages=(
  python=3.14 aiohttp=3.13.5 django=6.0.3 fastapi=0.135.2 httpx=0.28.1 mypy=1.20.0 opentelemetry-sdk=1.44.0 psycopg=3.3.3
  pydantic=2.13.5 pytest=9.1.1 pytest-django=4.12.0 sentry-sdk=2.55.0 uvicorn=0.48.0 pymemcache=4.0.0 wagtail=7.3.1
)
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" PGHOST=127.0.0.1 PGPORT=$((port + 2)) PGUSER=shop PGDATABASE=postgres
export PATH="$scratch/bin:$prefix/bin:$PATH" PYTHONPATH="$PWD/clients/python/src" PYTHONDONTWRITEBYTECODE=1
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE

clean_up() {
  stop_dev
  [ -z "$database_pid" ] || stop_process "$database_pid"
}

on_failure() { tail -n 120 "$scratch/pytest.log"; }

# Each path gets its own process, because Django, OpenTelemetry and Sentry are configured once per process.
passes() { # passes PATH
  timeout 600 python -m pytest -q --tb=short -p no:cacheprovider -p raftqueue.testing.pytest_plugin "$1" \
    >"$scratch/pytest.log" 2>&1 && skips_nothing "$scratch/pytest.log"
}

passes_on_lts() {
  local lts="$prefix/envs/lts"
  [ -d "$lts" ] || micromamba create -y -q -p "$lts" --override-channels -c conda-forge \
    python=3.14 aiohttp=3.13.5 django=5.2.9 psycopg=3.3.3 || return
  timeout 600 "$lts/bin/python" "$suite/django_lts.py"
} >"$scratch/pytest.log" 2>&1

[ -x "$prefix/bin/pytest" ] ||
  micromamba create -y -q -p "$prefix" --override-channels -c conda-forge "${packages[@]}" >"$scratch/install.log" 2>&1 ||
  abort "micromamba installs Python and the libraries" "$scratch/install.log"
[ -x "$prefix/bin/pyright" ] || npm install --global --prefix "$prefix" pyright@1.1.414 >"$scratch/install.log" 2>&1 ||
  abort "npm installs pyright" "$scratch/install.log"

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1
start_database postgres "$PGPORT" || abort "PostgreSQL starts" "$scratch/postgres.log"

[ $# -gt 0 ] || check "Django 5.2" passes_on_lts
[ $# -gt 0 ] || set -- "$suite"/test_*.py samples/{django,fastapi}
for path in "$@"; do check "$path" passes "$path"; done
finish
