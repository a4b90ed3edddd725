#!/usr/bin/env bash
# An order and its job are there both or not at all: a shop writes orders with their jobs to PostgreSQL, then to MariaDB, and rolls some back, while relays, the
# cluster's leader and the database are killed with -9 in turn. Afterwards orders and jobs must agree exactly.
# Then it prints how much longer the relay takes than somebody who deletes the rows and then enqueues them.
# Options: --minutes N for each database (without it 12 seconds), --only postgres|mysql. Needs Debian's postgresql and mariadb-server. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/databases.sh
seconds=12
rows=20000
kinds="postgres mysql"
while [ $# -gt 1 ]; do
  case "$1" in
    --minutes)
      seconds=$(($2 * 60))
      rows=100000
      ;;
    --only) kinds="$2" ;;
  esac
  shift 2
done
port="${RAFTQUEUE_OUTBOX_PORT:-18801}"
dbport=$((port + 9))
export RAFTQUEUE_SERVER="http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"
rq=src/RaftQueue/bin/Release/net10.0/raftqueue
shop=tests/integration/outbox/bin/Release/net10.0/RaftQueue.Orders
dev_pid=""
relay1=""
relay2=""

clean_up() {
  for pid in $relay1 $relay2 $dev_pid $database_pid; do end_process "$pid"; done
  relay1="" relay2="" dev_pid="" database_pid=""
}

tell_more() { tail -n 15 "$scratch/output" "$scratch"/relay?.log; }

shows() { "$@" >"$scratch/output" 2>&1; } # shows COMMAND…: after a failed check

kill_hard() { # kill_hard PID: without a line of the shell about it
  kill -9 "$1" 2>/dev/null
  wait "$1" 2>/dev/null
}

# One relay is the command, the other part of an application. One works, one stands by.
start_relay1() {
  "$rq" relay "$url" >>"$scratch/relay1.log" 2>&1 &
  relay1=$!
}

start_relay2() {
  "$shop" relay "$connection" "$RAFTQUEUE_SERVER" >>"$scratch/relay2.log" 2>&1 &
  relay2=$!
}

kill_leader() {
  local node
  node="$("$rq" cluster --json | grep -o '"leader":[0-9]*' | head -1 | cut -d: -f2)"
  [ -z "$node" ] || kill -9 "$(grep "^node $node  process [0-9]*$" "$scratch/dev.log" | tail -1 | awk '{ print $4 }')" 2>/dev/null
}

kill_in_turn() { # kill_in_turn PID: until this process has ended
  local turn=0
  while sleep 1.5 && kill -0 "$1" 2>/dev/null; do
    case $((turn++ % 4)) in
      0) kill_hard "$relay1" && true; start_relay1 ;;
      1) kill_leader ;;
      2) kill_hard "$database_pid"; start_database "$kind" "$dbport" ;;
      3) kill_hard "$relay2"; start_relay2 ;;
    esac
  done
  echo "        $turn times something was killed"
}

holds() { [ "$(sql "$kind" "$dbport" "$2")" = "$1" ]; } # holds VALUE QUERY

has_jobs() { [ "$("$rq" jobs "$1" --json | wc -l)" -eq "$2" ]; } # has_jobs QUEUE NUMBER

insert() { # insert QUEUE NUMBER: so many jobs, in one transaction
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ('$1', '{\"payload\":1}')$(printf ", ('$1', '{\"payload\":%s}')" $(seq 2 "$2"))"
}

says() { [ "$(grep -c "$2" "$scratch/relay1.log")" -eq "$1" ]; } # says TIMES TEXT

a_full_queue_waits_alone() {
  "$rq" queues set small --max-jobs 3 >"$scratch/output" && insert small 10 && insert other 2
  await 20 has_jobs other 2 && await 20 has_jobs small 3 && "$rq" queues set small --max-jobs 99 >"$scratch/output" && await 20 has_jobs small 10
}

# Somebody has locked the rows, so that the relay enqueues the jobs and cannot delete them before the database is killed.
no_job_comes_twice() {
  end_process "$relay1"
  insert once 9
  sql "$kind" "$dbport" "begin; select id from raftqueue_outbox for update; select $sleep(60)" >"$scratch/output" 2>&1 &
  local holder=$!
  sleep 1
  start_relay1
  await 20 has_jobs once 9 || return 1
  kill_hard "$database_pid"
  wait "$holder"
  start_database "$kind" "$dbport" && await 20 holds 0 "select count(*) from raftqueue_outbox" && has_jobs once 9
}

an_outage_is_told_once() {
  kill_hard "$database_pid"
  await 20 says 1 "The database cannot be used" || return 1
  sleep 3
  start_database "$kind" "$dbport" && insert later 2 && await 20 has_jobs later 2
  says 1 "The database cannot be used" && says 1 "The database can be used again" && says 0 s3cret
}

for project in src/RaftQueue tests/integration/outbox; do
  dotnet build -c Release -v q -nologo "$project" >"$scratch/build.log" 2>&1 || give_up "$project builds" "$scratch/build.log"
done
for kind in $kinds; do
  echo "== $kind"
  if [ "$kind" = postgres ]; then
    sleep=pg_sleep
    url="postgres://shop:s3cret@127.0.0.1:$dbport/postgres"
    connection="Host=127.0.0.1;Port=$dbport;Username=shop;Database=postgres"
  else
    sleep=sleep
    url="mysql://shop:s3cret@127.0.0.1:$dbport/test"
    connection="Server=127.0.0.1;Port=$dbport;User ID=shop;Password=s3cret;Database=test"
  fi
  start_database "$kind" "$dbport" || give_up "$kind starts" "$scratch/$kind.log"
  [ "$kind" = postgres ] || sql "$kind" "$dbport" "create user shop@localhost identified by 's3cret'; grant all on test.* to shop@localhost"
  check "the tables are made" sql "$kind" "$dbport" "$("$rq" relay --print-schema "$kind")"
  "$rq" dev --port "$port" --data "$scratch/data-$kind" --restart >"$scratch/dev.log" 2>&1 &
  dev_pid=$!
  await 60 grep -qs "nodes ready" "$scratch/dev.log" || give_up "three nodes start" "$scratch/dev.log"
  rm -f "$scratch"/relay?.log

  start_relay1
  check "a full queue does not stop others" a_full_queue_waits_alone
  check "a database that is away is waited for, told once" an_outage_is_told_once
  check "no job comes twice when the database dies before the rows are deleted" no_job_comes_twice
  start_relay2
  "$shop" write "$connection" "$RAFTQUEUE_SERVER" "$seconds" &
  writer=$!
  kill_in_turn "$writer"
  check "orders are written all the while" wait "$writer"
  check "all rows are handed over" await 60 holds 0 "select count(*) from raftqueue_outbox"
  "$shop" judge "$connection" "$RAFTQUEUE_SERVER" | tee "$scratch/output"
  check "orders and jobs agree exactly" test "${PIPESTATUS[0]}" -eq 0
  for pid in "$relay1" "$relay2"; do check "a relay stops when asked" end_process "$pid"; done
  relay1="" relay2=""
  check "a relay ends with the outbox" shows timeout 60 "$rq" relay "$url" --drain
  "$shop" measure "$connection" "$RAFTQUEUE_SERVER" "$rows"
  clean_up
done
finish
