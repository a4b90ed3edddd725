#!/usr/bin/env bash
# The guides do what they say: every command of every ```sh block of docs/README.md and docs/guides runs against a cluster, in order, and has to end well. Where
# a remark "# => TEXT" follows it, TEXT has to be in what it prints. A ```python block that begins with "# NAME.py" is that file, in the directory of the commands.
# Usage: run.sh [GUIDE...]. RAFTQUEUE_DATABASE is a PostgreSQL of its own. Needs postgresql, redis-server, python3-boto3, python3-celery and python3-pycurl of Debian. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/databases.sh
port="${RAFTQUEUE_GUIDES_PORT:-18601}"
redis_port=$((port + 30))
dev_pid=""
redis_pid=""

clean_up() {
  local file
  for file in "$scratch"/files/*.pid; do [ ! -e "$file" ] || kill "$(cat "$file")"; done
  [ -z "$database_pid" ] || end_process "$database_pid"
  [ -z "$redis_pid" ] || end_process "$redis_pid"
  [ -z "$dev_pid" ] || end_process "$dev_pid"
}

tell_more() { sed 's/^/        /' "$scratch/output" | head -20; }

runs() { # runs COMMAND [EXPECTED]
  env -C "$scratch/files" bash -c "set -o pipefail; $1" >"$scratch/output" 2>&1 </dev/null || { echo "        it ended with $?"; return 1; }
  [ -z "${2:-}" ] || grep -qF -- "$2" "$scratch/output" || { echo "        '$2' is not in:"; return 1; }
}

# The commands of a guide, one a line; one that goes on after a backslash is joined.
commands_of() { awk '/^```/ { inside = ($0 == "```sh") && !inside; next } inside' "$1" | sed -e ':a' -e '/\\$/N; s/\\\n//; ta' | grep -v '^ *\(#.*\)\?$'; }

save_files() { # save_files GUIDE
  sed "s/127\.0\.0\.1:8001/127.0.0.1:$port/" "$1" | awk -v to="$scratch/files/" '
    /^```/ { file = ""; begins = ($0 == "```python"); next }
    begins { begins = 0; file = /^# [a-z]+\.py$/ ? to substr($0, 3) : "" }
    file { print > file }'
}

publish "$scratch/bin"
ln -s /usr/bin/python3 "$scratch/bin/python3" # Debian's, which finds Debian's packages
mkdir "$scratch/files"
export PATH="$scratch/bin:$PATH" RAFTQUEUE_SERVER="http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"
raftqueue dev --port "$port" --faktory "$((port + 20))" --data "$scratch/data" >"$scratch/dev.log" 2>&1 &
dev_pid=$!
await 60 grep -qs "nodes ready" "$scratch/dev.log" || give_up "three nodes start" "$scratch/dev.log"
start_database postgres $((port + 9)) || give_up "PostgreSQL starts" "$scratch/postgres.log"
export AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any # Celery asks for them
export RAFTQUEUE_DATABASE="postgres://shop@127.0.0.1:$((port + 9))/postgres"

# In it is a job of Sidekiq, which a guide moves.
redis-server --bind 127.0.0.1 --port "$redis_port" --save "" --dir "$scratch" >"$scratch/redis.log" 2>&1 &
redis_pid=$!
await 10 redis-cli -p "$redis_port" sadd queues mail >"$scratch/output" 2>&1 || give_up "a Redis starts" "$scratch/redis.log"
redis-cli -p "$redis_port" lpush queue:mail '{"class":"Welcome","args":["ada@example.org"],"retry":true,"queue":"mail","jid":"b4a577edbccf1d805744efa9"}' >"$scratch/output"

[ $# -gt 0 ] || set -- docs/README.md docs/guides/*.md
for guide in "$@"; do
  echo "== $guide"
  save_files "$guide"
  while IFS= read -r line; do
    line="${line//127.0.0.1:8001/127.0.0.1:$port}"
    line="${line//127.0.0.1:7419/127.0.0.1:$((port + 20))}"
    line="${line//127.0.0.1:6379/127.0.0.1:$redis_port}"
    command="${line%%# => *}"
    expected=""
    [ "$command" = "$line" ] || expected="${line#*# => }"
    check "$(sed 's/ *$//' <<<"$command")" runs "$command" "$expected"
  done < <(commands_of "$guide")
done
finish
