#!/usr/bin/env bash
# Checks that `raftqueue import` moves the jobs of five other queues, written by their own libraries, into a three-node cluster:
# every kind of job, in order and without duplicates. Then each library keeps writing while imports are killed with kill -9 and
# restarted, after which every job must be in exactly one place. Debian does not package Resque, so the script writes its jobs.
# properties.sh adds the checks for prefixes, schedules, queue settings and the report, leftovers.sh those for unknown data,
# state.sh those for cancellation, progress and expiry, and servers.sh those for replicas, Sentinel, ACLs and Redis Cluster.
#
# Usage: run.sh [--jobs N].
# Needs curl, node, npm and the Debian packages redis-server, ruby-sidekiq, python3-celery and python3-rq.
# RAFTQUEUE_IMPORT_PYTHON selects a Python with other versions of Celery and RQ, as current.sh does.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
many=500
[ "${1:-}" != --jobs ] || many="$2"
suite="$PWD/tests/integration/import"
redis_port=$((port + 9))
python="${RAFTQUEUE_IMPORT_PYTHON:-/usr/bin/python3}"
rq="$scratch/bin/raftqueue"
sources=(sidekiq resque celery rq bullmq)
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$suite" NODE_NO_WARNINGS=1
running=()

clean_up() {
  [ "${#running[@]}" -eq 0 ] || kill "${running[@]}" 2>/dev/null
  stop_dev
  wait
}

on_failure() { tail -n 5 "$scratch"/*-import.log; }

start() { # start NAME COMMAND…
  local name="$1"
  shift
  "$@" >"$scratch/$name.log" 2>&1 &
  running+=($!)
}

address() { # address SOURCE: each source has its own Redis database, unless $database selects one
  local i
  [ -z "${database:-}" ] || { echo "redis://127.0.0.1:$redis_port/$database"; return; }
  for i in "${!sources[@]}"; do [ "${sources[i]}" != "$1" ] || echo "redis://127.0.0.1:$redis_port/$i"; done
}

redis() { redis-cli -u "$(address "$1")" "${@:2}"; } # redis SOURCE COMMAND…

resque_jobs() { # resque_jobs some | many N: "many" writes each number twice, as two identical jobs
  local type
  if [ "$1" = some ]; then
    for type in first second third; do echo "RPUSH resque:queue:resque '{\"class\":\"$type\",\"args\":[]}'"; done
    echo "RPUSH resque:failed '{\"payload\":{\"class\":\"dead\",\"args\":[]},\"exception\":\"IOError\",\"error\":\"no such host\",\"queue\":\"resque-broken\"}'"
    echo "RPUSH resque:queue:resque 'no job'"
    echo "SADD resque:queues resque"
    echo "SADD resque:workers host:1:resque-broken"
  else
    echo "SADD resque:queues resque-many"
    seq "$2" | awk '{ print "RPUSH resque:queue:resque-many \x27{\"class\":\"many\",\"args\":[" int(($1 + 1) / 2) "]}\x27" }'
  fi | redis resque
}

write() { # write SOURCE MODE [ARGUMENT]: writes jobs with the source's own library
  local source="$1"
  shift
  export REDIS_URL
  REDIS_URL="$(address "$source")"
  case "$source" in
    sidekiq) ruby "$suite/sidekiq_jobs.rb" "$@" ;;
    resque) resque_jobs "$@" ;;
    bullmq) node "$scratch/bullmq/jobs.cjs" "$@" ;;
    *) "$python" "$suite/${source}_jobs.py" "$@" ;;
  esac
}

work() { # work SOURCE: runs the source's own worker on the jobs that fail
  export REDIS_URL
  REDIS_URL="$(address "$1")"
  case "$1" in
    sidekiq) exec sidekiq -r "$suite/sidekiq_jobs.rb" -q sidekiq-broken -c 1 ;;
    resque) exec sleep 600 ;;
    celery) exec "$python" -m celery -A celery_jobs worker -Q celery-broken -c 1 ;;
    rq) exec "${python%/*}/rq" worker -u "$REDIS_URL" rq-broken ;;
    bullmq) exec node "$scratch/bullmq/jobs.cjs" work ;;
  esac
}

import() { "$rq" import "$1" "$(address "$1")" "${@:2}" >"$scratch/$1-import.log" 2>&1; } # import SOURCE OPTION…

failed_once() { # failed_once SOURCE: succeeds once the failing jobs have failed
  case "$1" in
    sidekiq) [ "$(redis "$1" zcard retry)$(redis "$1" zcard dead)" = 11 ] ;;
    resque) true ;;
    celery) redis "$1" hvals unacked | grep -q '"retries": 1' ;;
    rq) [ "$(redis "$1" zcard rq:scheduled:rq-broken)$(redis "$1" zcard rq:failed:rq-broken)" = 11 ] ;;
    bullmq) [ "$(redis "$1" zcard bull:bullmq-broken:delayed)$(redis "$1" zcard bull:bullmq-broken:failed)" = 11 ] ;;
  esac
}

is_rejected() { ! import "$1" --delete && grep -q "still running" "$scratch/$1-import.log"; } # is_rejected SOURCE

has() { # has QUEUE JOBS: compares the types and states of the queue's jobs, in enqueue order
  "$rq" jobs "$1" --json | sed -E 's/.*"type":"([^"]*\.)?([^"]*)".*"state":"([a-z]*)".*/\L\2 \3/' | paste -sd, >"$scratch/output"
  [ "$(<"$scratch/output")" = "$2" ] || { echo "        $1 has $(<"$scratch/output")"; return 1; }
}

arrived() { # arrived SOURCE: every kind of job was imported once and in order
  case "$1" in
    resque) has "$1" "first ready,second ready,third ready" && has "$1-broken" "dead dead" ;;
    celery) has "$1" "first ready,second ready,third ready,later scheduled" && has "$1-broken" "again scheduled" ;;
    *) has "$1" "first ready,second ready,third ready,later scheduled" && has "$1-broken" "again scheduled,dead dead" ;;
  esac
}

# Jobs that cannot be moved must be listed and cause exit code 1. Resque jobs have no ids, so they can only be moved, not copied;
# for Resque, an ACL makes the deletion from Redis fail instead.
copies() { # copies SOURCE
  if [ "$1" = resque ]; then
    redis resque acl setuser reader on nopass "~*" "&*" +@all -lrem >"$scratch/output"
    ! "$rq" import resque "redis://reader:any@127.0.0.1:$redis_port/1" --delete >"$scratch/$1-import.log" 2>&1 &&
      grep -q EXECABORT "$scratch/$1-import.log"
  else
    ! import "$1" && grep -q "not moved" "$scratch/$1-import.log"
  fi
}

moves() { # moves SOURCE: the cluster recognizes the jobs that were already copied, and the import deletes them from Redis
  ! import "$1" --delete && grep -q "ALREADY IMPORTED" "$scratch/$1-import.log" && grep -q "not moved" "$scratch/$1-import.log"
}

only_unsupported_remain() { # only_unsupported_remain SOURCE: Redis holds only the jobs that were listed as not moved
  import "$1" --dry-run --json
  grep -q '"count":[1-9]' "$scratch/$1-import.log" &&
    ! grep -qE '"(waiting|scheduled|retrying|dead|schedules)":[1-9]' "$scratch/$1-import.log"
}

knows_everything() { ! grep -E "unknown|not read" "$scratch/$1-import.log"; } # knows_everything SOURCE

try_all_kinds() { # try_all_kinds SOURCE
  check "$1: --delete is rejected while a worker is running" is_rejected "$1"
  kill "$2" && wait "$2"
  redis "$1" del resque:workers >"$scratch/output"
  check "$1: jobs are copied and remain in Redis" copies "$1"
  check "$1: the same jobs are moved, and unsupported jobs are listed" moves "$1"
  check "$1: every kind of job is imported once and in order" arrived "$1"
  check "$1: the library's own keys and fields are known" knows_everything "$1"
  check "$1: only the unsupported jobs remain in Redis" only_unsupported_remain "$1"
}

import_with_kills() { # import_with_kills SOURCE: kills imports while the library writes, then completes one
  local rounds=0 killed=0 writer
  write "$1" many "$many" >"$scratch/$1-many.log" 2>&1 &
  writer=$!
  while kill -0 "$writer" 2>/dev/null || [ "$rounds" -lt 3 ]; do
    timeout -s KILL "$((RANDOM % 2)).$((RANDOM % 10))" \
      "$rq" import "$1" "$(address "$1")" --queue "$1-many" --delete >"$scratch/$1-killed.log" 2>&1
    [ $? -ne 137 ] || killed=$((killed + 1))
    rounds=$((rounds + 1))
  done
  wait "$writer" && import "$1" --queue "$1-many" --delete && echo "        $1: $killed of $rounds imports were killed"
}

each_imported_once() { # each_imported_once SOURCE: and none remains in Redis; for Resque, each number occurs twice
  local times=1
  [ "$1" != resque ] || times=2
  [ -s "$scratch/$1-rounds" ] || { echo "        the writer or the last import failed"; return 1; }
  import "$1" --queue "$1-many" --dry-run --json && ! grep -qE '":[1-9]' "$scratch/$1-import.log" || return 1
  "$rq" jobs "$1-many" --json --limit "$((many * 2))" | sed -E 's/.*"payload(Base64)?":("[^"]*"|[^,]*),.*/\2/' | sort | uniq -c |
    awk -v times="$times" '$1 != times { wrong++ } { all += $1 } END { print all, wrong + 0 }' >"$scratch/output"
  [ "$(<"$scratch/output")" = "$many 0" ] ||
    { echo "        total jobs, and payloads with a wrong count: $(<"$scratch/output")"; return 1; }
}

sidekiq_classes_run() { # uses the guide's adapter to run one job imported from Redis and one enqueued directly
  export GREETED="$scratch/greeted"
  awk '/^```/ { take = ($0 == "```ruby") && !take; next } take' docs/guides/migration/sidekiq.md |
    sed "s/127.0.0.1:8001/127.0.0.1:$port/" >"$scratch/raftqueue.rb"
  write sidekiq greet Ada >"$scratch/greet.log" 2>&1 && import sidekiq --queue greetings --delete || return 1
  ruby -r "$scratch/raftqueue.rb" "$suite/sidekiq_jobs.rb" greet Grace >"$scratch/greet.log" 2>&1 || return 1
  start ruby ruby -r "$scratch/raftqueue.rb" -r "$suite/sidekiq_jobs.rb" -e 'RaftQueue.work("greetings")'
  await 20 has_lines "$scratch/greeted" "Ada Grace"
}

iterable_jobs_have_ids() { # each job must process its own items, under the id that the client returned
  local failing complete
  export GREETED="$scratch/iterated"
  { read -r failing && read -r complete; } < <(ruby -r "$scratch/raftqueue.rb" "$suite/sidekiq_jobs.rb" iterate)
  start iterate ruby -r "$scratch/raftqueue.rb" -r "$suite/sidekiq_jobs.rb" -e 'RaftQueue.work("iterations")'
  await 60 has_lines "$GREETED" "$(echo "$failing":{1..6} "${complete:-}":{1..9})" ||
    { echo "        the items were $(paste -sd' ' "$GREETED")"; return 1; }
}

has_lines() { [ "$(paste -sd' ' "$1" 2>/dev/null)" = "$2" ]; } # has_lines FILE LINES

for tool in curl node npm redis-server sidekiq "$python" "${python%/*}/rq"; do
  command -v "$tool" >/dev/null || abort "$tool is installed"
done
cp -r "$suite/bullmq" "$scratch/bullmq"
npm ci --prefix "$scratch/bullmq" --no-audit --no-fund --ignore-scripts >"$scratch/npm.log" 2>&1 &
npm=$!
publish "$scratch/bin"
wait "$npm" || abort "npm installs BullMQ" "$scratch/npm.log"
start redis redis-server --bind 127.0.0.1 --port "$redis_port" --databases 32 --save "" --dir "$scratch"
start_dev "$scratch/data"

nodes_omit_import_assemblies() { # the nodes must not load the assemblies that only the import needs
  local node nodes
  nodes="$(sed -n 's/^node [0-9]*  process \([0-9]*\)$/\1/p' "$scratch/dev.log")"
  for node in $nodes; do
    ! grep -E "$scratch/bin/(StackExchange|RaftQueue.Import|Microsoft.Extensions)" "/proc/$node/maps" || return 1
  done
  [ -n "$nodes" ]
}
check "nodes do not load the import's assemblies" nodes_omit_import_assemblies

workers=()
for source in "${sources[@]}"; do
  (write "$source" some && work "$source") >"$scratch/$source.log" 2>&1 &
  workers+=($!)
done
running+=("${workers[@]}")
for i in "${!sources[@]}"; do
  await 60 failed_once "${sources[i]}" || abort "${sources[i]} has jobs of all kinds" "$scratch/${sources[i]}.log"
  try_all_kinds "${sources[i]}" "${workers[i]}"
done

check "Sidekiq job classes run on RaftQueue" sidekiq_classes_run
check "the Sidekiq adapter gives each job its id" iterable_jobs_have_ids

. tests/integration/import/properties.sh
. tests/integration/import/leftovers.sh
. tests/integration/import/state.sh
. tests/integration/import/servers.sh

imports=()
for source in "${sources[@]}"; do
  import_with_kills "$source" >"$scratch/$source-rounds" 2>"$scratch/$source-rounds.log" &
  imports+=($!)
done
wait "${imports[@]}"
for source in "${sources[@]}"; do
  cat "$scratch/$source-rounds"
  check "$source: $many jobs are imported exactly once, although imports were killed" each_imported_once "$source"
done
finish
