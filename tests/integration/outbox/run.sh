#!/usr/bin/env bash
# Checks that an order and its job are committed atomically. A shop writes orders with their jobs to PostgreSQL, then to MariaDB,
# and rolls some back, while the relays, the cluster's leader and the database are killed in turn with kill -9. Afterwards, orders
# and jobs must match exactly. Finally it prints the relay's overhead over a loop that deletes the rows and then enqueues them.
#
# Options: --minutes N per database (default: 12 seconds), --only postgres|mysql.
# Needs the Debian packages postgresql and mariadb-server. Ends with "N passed, N failed".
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
  for pid in $relay1 $relay2 $dev_pid $database_pid; do stop_process "$pid"; done
  relay1="" relay2="" dev_pid="" database_pid=""
}

on_failure() { tail -n 15 "$scratch/output" "$scratch"/relay?.log; }

capture() { "$@" >"$scratch/output" 2>&1; } # capture COMMAND…: saves the output for on_failure

kill_hard() { # kill_hard PID: kill -9 without the shell's "Killed" message
  kill -9 "$1" 2>/dev/null
  wait "$1" 2>/dev/null
}

# Relay 1 is the `raftqueue relay` command, and relay 2 is hosted in an application. One is active while the other is on standby.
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

kill_in_turn() { # kill_in_turn PID: kills the relays, the leader and the database in turn until process PID exits
  local turn=0
  while sleep 1.5 && kill -0 "$1" 2>/dev/null; do
    case $((turn++ % 4)) in
      0) kill_hard "$relay1" && true; start_relay1 ;;
      1) kill_leader ;;
      2) kill_hard "$database_pid"; start_database "$kind" "$dbport" ;;
      3) kill_hard "$relay2"; start_relay2 ;;
    esac
  done
  echo "        $turn processes were killed"
}

query_returns() { [ "$(sql "$kind" "$dbport" "$2")" = "$1" ]; } # query_returns VALUE QUERY

has_jobs() { [ "$("$rq" jobs "$1" --json | wc -l)" -eq "$2" ]; } # has_jobs QUEUE NUMBER

insert() { # insert QUEUE NUMBER: inserts NUMBER jobs in one transaction
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ('$1', '{\"payload\":1}')$(printf ", ('$1', '{\"payload\":%s}')" $(seq 2 "$2"))"
}

logged() { [ "$(grep -c "$2" "$scratch/relay1.log")" -eq "$1" ]; } # logged TIMES TEXT

full_queue_blocks_only_itself() {
  "$rq" queues set small --max-jobs 3 >"$scratch/output" && insert small 10 && insert other 2
  await 20 has_jobs other 2 && await 20 has_jobs small 3 && "$rq" queues set small --max-jobs 99 >"$scratch/output" &&
    await 20 has_jobs small 10
}

# Another transaction locks the rows, so the relay enqueues the jobs but cannot delete the rows before the database is killed.
no_job_is_duplicated() {
  stop_process "$relay1"
  insert once 9
  sql "$kind" "$dbport" "begin; select id from raftqueue_outbox for update; select $sleep(60)" >"$scratch/output" 2>&1 &
  local holder=$!
  sleep 1
  start_relay1
  await 20 has_jobs once 9 || return 1
  kill_hard "$database_pid"
  wait "$holder"
  start_database "$kind" "$dbport" && await 20 query_returns 0 "select count(*) from raftqueue_outbox" && has_jobs once 9
}

outage_is_logged_once() {
  kill_hard "$database_pid"
  await 20 logged 1 "The database cannot be used" || return 1
  sleep 3
  start_database "$kind" "$dbport" && insert later 2 && await 20 has_jobs later 2
  logged 1 "The database cannot be used" && logged 1 "The database can be used again" && logged 0 s3cret
}

for project in src/RaftQueue tests/integration/outbox; do
  dotnet build -c Release -v q -nologo "$project" >"$scratch/build.log" 2>&1 || abort "$project builds" "$scratch/build.log"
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
  start_database "$kind" "$dbport" || abort "$kind starts" "$scratch/$kind.log"
  [ "$kind" = postgres ] ||
    sql "$kind" "$dbport" "create user shop@localhost identified by 's3cret'; grant all on test.* to shop@localhost"
  check "the tables are created" sql "$kind" "$dbport" "$("$rq" relay --print-schema "$kind")"
  "$rq" dev --port "$port" --data "$scratch/data-$kind" --restart >"$scratch/dev.log" 2>&1 &
  dev_pid=$!
  await 60 grep -qs "nodes ready" "$scratch/dev.log" || abort "three nodes start" "$scratch/dev.log"
  rm -f "$scratch"/relay?.log

  start_relay1
  check "a full queue does not block other queues" full_queue_blocks_only_itself
  check "the relay waits out a database outage and logs it once" outage_is_logged_once
  check "no job is duplicated if the database is killed before the rows are deleted" no_job_is_duplicated
  start_relay2
  "$shop" write "$connection" "$RAFTQUEUE_SERVER" "$seconds" &
  writer=$!
  kill_in_turn "$writer"
  check "orders are written throughout the faults" wait "$writer"
  check "all rows are relayed" await 60 query_returns 0 "select count(*) from raftqueue_outbox"
  "$shop" check "$connection" "$RAFTQUEUE_SERVER" | tee "$scratch/output"
  check "orders and jobs match exactly" test "${PIPESTATUS[0]}" -eq 0
  for pid in "$relay1" "$relay2"; do check "a relay stops on SIGTERM" stop_process "$pid"; done
  relay1="" relay2=""
  check "a relay with --drain exits when the outbox is empty" capture timeout 60 "$rq" relay "$url" --drain
  "$shop" measure "$connection" "$RAFTQUEUE_SERVER" "$rows"
  clean_up
done
finish
