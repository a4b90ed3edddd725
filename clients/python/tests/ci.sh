#!/usr/bin/env bash
# Type-checks the Python client, and runs its tests and the examples in its documentation against a node with four shards.
#
# Usage: run.sh [MODULE…]. Needs the Debian packages python3-aiohttp, python3-hypothesis and mypy. PYTHON names another
# interpreter that has both libraries. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
suite=tests/integration/python
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" RAFTQUEUE_TOKEN=python-suite-admin-token-0123456789
export PYTHONPATH="$PWD/clients/python/src:$PWD/$suite:$PWD/$suite/steps" PYTHONDONTWRITEBYTECODE=1
unset RAFTQUEUE_TOKEN_FILE
declare -A running=()

clean_up() {
  [ "${#running[@]}" -eq 0 ] || kill "${running[@]}" 2>/dev/null
  stop_dev
  wait
}

start() { # start NAME COMMAND…
  "${@:2}" >"$scratch/$1.log" 2>&1 &
  running[$1]=$!
}

succeeds() { # succeeds NAME PATTERN: waits for the command, whose output must match the pattern
  wait "${running[$1]}" && grep -E "$2" "$scratch/$1.log"
  local code=$?
  unset "running[$1]"
  [ "$code" -eq 0 ] || tail -n 60 "$scratch/$1.log"
  return "$code"
}

# Debian's mypy still treats typed keyword arguments (PEP 692) as experimental. The suite python-apps, which has
# OpenTelemetry and Django, checks raftqueue.otel and raftqueue.django.
[ $# -gt 0 ] || start mypy /usr/bin/mypy --config-file clients/python/pyproject.toml --cache-dir /dev/null \
  --exclude '/(django|otel)/' \
  --enable-incomplete-feature Unpack clients/python/src samples/python samples/import/python "$suite/typed_usage.py"

publish "$scratch/bin"
export PATH="$scratch/bin:$PATH"
RaftQueue__Shards=4 start_dev "$scratch/data" --nodes 1 --token "$RAFTQUEUE_TOKEN"

# The tests mostly wait, and each uses its own queues, so the modules run concurrently.
mapfile -t modules < <(basename -s .py "$suite"/{,steps/}test_*.py)
[ $# -gt 0 ] || set -- "${modules[@]}"
for module in "$@"; do start "$module" timeout 600 "${PYTHON:-/usr/bin/python3}" -m unittest "$module"; done
for module in "$@"; do check "$module" succeeds "$module" '^Ran [1-9]'; done
[ -z "${running[mypy]:-}" ] || check "mypy --strict" succeeds mypy '^Success'
finish
