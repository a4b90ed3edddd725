#!/usr/bin/env bash
# Runs every command in the ```sh blocks of docs/{README.md,guides,reference} against a cluster, in order, and checks that it
# succeeds. If a command is followed by the comment "# => TEXT", its output must contain TEXT. A ```python block that begins with
# "# NAME.py" is saved under that name in the commands' working directory. RAFTQUEUE_DATABASE points to a private PostgreSQL.
# The pages in docs/tutorial run last, against a cluster of their own that requires tokens, and against samples/subscriptions.
#
# Usage: run.sh [GUIDE...]. Needs the Debian packages postgresql, redis-server, python3-boto3, python3-celery and python3-pycurl.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
redis_port=$((port + 30))
redis_pid=""
service_address="127.0.0.1:$((port + 40))"
service_pid=""

clean_up() {
  local file
  for file in "$scratch"/files/*.pid; do [ ! -e "$file" ] || kill "$(cat "$file")"; done
  [ -z "$database_pid" ] || stop_process "$database_pid"
  [ -z "$redis_pid" ] || stop_process "$redis_pid"
  [ -z "$service_pid" ] || stop_process "$service_pid"
  stop_dev
}

on_failure() { sed 's/^/        /' "$scratch/output" | head -20; }

runs() { # runs COMMAND [EXPECTED]
  env -C "$scratch/files" timeout --foreground 300 bash -c "set -o pipefail; $1" >"$scratch/output" 2>&1 </dev/null ||
    { echo "        exit code $?"; return 1; }
  [ -z "${2:-}" ] || grep -qF -- "$2" "$scratch/output" || { echo "        '$2' is missing from the output:"; return 1; }
}

# Prints the commands of a guide, one per line. Lines continued with a backslash are joined.
commands_of() {
  awk '/^```/ { inside = ($0 == "```sh") && !inside; next } inside' "$1" | sed -e ':a' -e '/\\$/N; s/\\\n//; ta' |
    grep -v '^ *\(#.*\)\?$'
}

save_files() { # save_files GUIDE
  sed "s/127\.0\.0\.1:8001/127.0.0.1:$port/" "$1" | awk -v to="$scratch/files/" '
    /^```/ { file = ""; begins = ($0 == "```python"); next }
    begins { begins = 0; file = /^# [a-z]+\.py$/ ? to substr($0, 3) : "" }
    file { print > file }'
}

# Replaces the cluster, because the service's workers would take the jobs of other guides. The service gets the roles that the
# tutorial prescribes, so its commands also show that those roles are enough.
start_tutorial() {
  local sample=samples/subscriptions/app token
  tests/scripts/build.sh "$sample" >"$scratch/output" 2>&1 || abort "the tutorial's service builds" "$scratch/output"
  stop_dev
  export RAFTQUEUE_TOKEN=the-admin-token-of-the-tutorial
  start_dev "$scratch/tutorial" --token "$RAFTQUEUE_TOKEN"
  token="$(commands_of docs/tutorial/three-nodes.md | sed -n 's/tokens create subscriptions/tokens create service/p' |
    bash 2>"$scratch/output")" && [ -n "$token" ] || abort "the service gets a token" "$scratch/output"
  ConnectionStrings__queue="Servers=$RAFTQUEUE_SERVER;Token=$token" \
    dotnet "$sample/bin/Release/net11.0/Subscriptions.dll" --urls "http://$service_address" >"$scratch/service.log" 2>&1 &
  service_pid=$!
  await 60 service_is_ready || abort "the tutorial's service starts" "$scratch/service.log"
}

service_is_ready() {
  runs "curl -fsS $service_address/healthz && raftqueue schedules show revenue && raftqueue limits" 'webhooks:*' >/dev/null
}

publish "$scratch/bin"
ln -s /usr/bin/python3 "$scratch/bin/python3" # only Debian's Python finds Debian's packages
mkdir "$scratch/files"
export PATH="$scratch/bin:$PATH"
export RAFTQUEUE_SERVER="http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"
start_dev "$scratch/data" --faktory $((port + 20))
start_database postgres $((port + 9)) || abort "PostgreSQL starts" "$scratch/postgres.log"
export AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any # Celery requires credentials
export RAFTQUEUE_DATABASE="postgres://shop@127.0.0.1:$((port + 9))/postgres"

# Redis holds one Sidekiq job for the migration guide to import.
redis-server --bind 127.0.0.1 --port "$redis_port" --save "" --dir "$scratch" >"$scratch/redis.log" 2>&1 &
redis_pid=$!
await 10 redis-cli -p "$redis_port" sadd queues mail >"$scratch/output" 2>&1 || abort "Redis starts" "$scratch/redis.log"
redis-cli -p "$redis_port" lpush queue:mail \
  '{"class":"Welcome","args":["ada@example.org"],"retry":true,"queue":"mail","jid":"b4a577edbccf1d805744efa9"}' \
  >"$scratch/output"

[ $# -gt 0 ] || set -- docs/README.md docs/guides/{,migration/}*.md docs/reference/*.md \
  docs/tutorial/{how-jobs-work,job-options,schedules,order-and-limits,steps-and-waits,testing}.md \
  docs/tutorial/{deploying-changes,three-nodes,a-bad-day}.md
for guide in "$@"; do
  [[ "$guide" != docs/tutorial/* || -n "$service_pid" ]] || start_tutorial
  echo "== $guide"
  save_files "$guide"
  while IFS= read -r line; do
    line="${line//127.0.0.1:8001/127.0.0.1:$port}"
    line="${line//127.0.0.1:7419/127.0.0.1:$((port + 20))}"
    line="${line//127.0.0.1:6379/127.0.0.1:$redis_port}"
    line="${line//localhost:5000/$service_address}"
    command="${line%%# => *}"
    expected=""
    [ "$command" = "$line" ] || expected="${line#*# => }"
    check "$(sed 's/ *$//' <<<"$command")" runs "$command" "$expected"
  done < <(commands_of "$guide")
done
finish
