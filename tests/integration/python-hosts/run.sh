#!/usr/bin/env bash
# Runs a Django site that uses the Python client under gunicorn, uWSGI and uvicorn. This suite runs weekly.
#
# Usage: run.sh [HOST…], with names from hosts.py. Needs micromamba, openssl and postgresql. Set RAFTQUEUE_PYTHON_HOSTS_PREFIX
# to a directory to keep the environment between runs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
suite=tests/integration/python-hosts
prefix="${RAFTQUEUE_PYTHON_HOSTS_PREFIX:-$scratch/conda}"
# uWSGI contains its own interpreter, which needs the standard library of the same patch release.
packages=(python=3.13.11 aiohttp=3.14.3 django=6.0.3 gevent=25.9.1 gunicorn=25.3.0 psycopg=3.2.3 uvicorn=0.54.0 uwsgi=2.0.31)
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" PGHOST=127.0.0.1 PGPORT=$((port + 2)) PGUSER=shop
export PATH="$scratch/bin:$prefix/bin:$PATH" PYTHONPATH="$PWD/clients/python/src:$PWD/$suite"
export DJANGO_SETTINGS_MODULE=shop.settings PYTHONPYCACHEPREFIX="$scratch/pycache"
unset RAFTQUEUE_TOKEN RAFTQUEUE_TOKEN_FILE
services=()

clean_up() {
  for service in "${services[@]}"; do stop_process "$service"; done
  stop_dev
  [ -z "$database_pid" ] || stop_process "$database_pid"
}

on_failure() { tail -n 40 "$scratch/host.log"; }

passes() { python "$suite/hosts.py" "$1" $((port + 3)) "$scratch" >"$scratch/host.log" 2>&1; } # passes HOST

[ -x "$prefix/bin/uwsgi" ] ||
  micromamba create -y -q -p "$prefix" --override-channels -c conda-forge "${packages[@]}" >"$scratch/install.log" 2>&1 ||
  abort "micromamba installs Python and the servers" "$scratch/install.log"

publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1
start_database postgres "$PGPORT" || abort "PostgreSQL starts" "$scratch/postgres.log"
raftqueue relay --print-schema postgres | sql postgres "$PGPORT" || abort "the outbox is created"
python -m django migrate --run-syncdb >"$scratch/migrate.log" 2>&1 || abort "the tables are created" "$scratch/migrate.log"
raftqueue relay "postgres://shop@127.0.0.1:$PGPORT/postgres" >"$scratch/relay.log" 2>&1 &
services+=($!)
python -m django raftqueue_worker >"$scratch/worker.log" 2>&1 &
services+=($!)

mapfile -t hosts < <(python "$suite/hosts.py")
[ $# -gt 0 ] || set -- "${hosts[@]}"
for host in "$@"; do check "$host" passes "$host"; done
finish
