#!/usr/bin/env bash
# Checks that an order and its job are committed atomically. A shop writes orders with their jobs to PostgreSQL, then to MariaDB,
# and rolls some back, while the relays, the Kafka forwarders, the cluster's leader and the database are killed at random with
# kill -9. Afterwards, orders and jobs must match exactly, and a Kafka topic must have exactly the committed messages, in order
# per key. The shop and its relay reach PostgreSQL through PgBouncer in transaction mode.
#
# Options: --minutes N per database (default: each fault once), --only postgres|mysql, --seed N, which repeats the faults and the
# writers' choices, and --measure ROWS, which prints the relay's overhead over a loop that deletes the rows and then enqueues
# them, and the throughput of a forwarder.
# Needs the Debian packages postgresql, pgbouncer, mariadb-server and kcat. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
. tests/integration/outbox/held.sh
. tests/integration/outbox/kafka.sh
seconds=0
seed=$RANDOM
rows=0
kinds="postgres mysql"
while [ $# -gt 1 ]; do
  case "$1" in
    --minutes) seconds=$(($2 * 60)) ;;
    --measure) rows="$2" ;;
    --seed) seed="$2" ;;
    --only) kinds="$2" ;;
  esac
  shift 2
done
dbport=$((port + 9))
poolport=$((port + 8))
export RAFTQUEUE_SERVER="http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"
rq="$scratch/bin/raftqueue"
shop=tests/integration/outbox/bin/Release/net10.0/RaftQueue.Orders
relay1=""
relay2=""
writer=""

clean_up() {
  for pid in $writer $relay1 $relay2 $consumer_pid $brokers_pid "${forwarders[@]}" $dev_pid $pgbouncer_pid $database_pid; do
    kill -CONT "$pid" 2>/dev/null # a suspended process cannot handle SIGTERM
    stop_process "$pid"
  done
  writer="" relay1="" relay2="" consumer_pid="" brokers_pid="" forwarders=() dev_pid="" pgbouncer_pid="" database_pid=""
}

on_failure() {
  local script=run.sh
  [ -z "${RAFTQUEUE_MYSQLD:-}" ] || script=mysql.sh
  echo "        replay: tests/integration/outbox/$script --only $kind --seed $seed --minutes $((seconds / 60))"
  tail -n 15 "$scratch/output" "$scratch"/{relay,forwarder}?.log
}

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
  [ -z "$node" ] || kill -9 "$(process_of "$node")" 2>/dev/null
}

age_lease() { # age_lease SECONDS: has the same effect on the relay lease as waiting that long
  sql "$kind" "$dbport" "update raftqueue_outbox_lease set expires_at = expires_at - interval '$1' second"
}

# The lease is expired after a relay is killed, so that a relay is always at work. If the surviving relay held the lease, both may
# then send the same rows.
inject() { # inject FAULT
  case "$1" in
    relay1) kill_hard "$relay1"; age_lease 10; start_relay1 ;;
    relay2) kill_hard "$relay2"; age_lease 10; start_relay2 ;;
    forwarder?) restart_forwarder "${1#forwarder}" ;;
    leader) kill_leader ;;
    database) kill_hard "$database_pid"; start_database "$kind" "$dbport" ;;
    outage) kill_forwarders_in_outage ;;
  esac
}

inject_at_random() { # injects every fault once in each round, in a random order and after random pauses
  local end=$((SECONDS + seconds)) left=() injected=() pick
  RANDOM=$seed
  while [ "${#injected[@]}" -eq 0 ] || [ "${#left[@]}" -gt 0 ] || [ "$SECONDS" -lt "$end" ]; do
    [ "${#left[@]}" -gt 0 ] || left=(relay1 relay2 forwarder1 forwarder2 leader database outage)
    pick=$((RANDOM % ${#left[@]}))
    sleep "$((RANDOM % 15 + 5))e-1"
    inject "${left[pick]}"
    injected+=("${left[pick]}")
    left=("${left[@]:0:pick}" "${left[@]:pick+1}")
  done
  echo "        seed $seed: ${injected[*]}"
}

query_returns() { [ "$(sql "$kind" "$dbport" "$2")" = "$1" ]; } # query_returns VALUE QUERY

has_jobs() { [ "$("$rq" jobs "$1" --json | wc -l)" -eq "$2" ]; } # has_jobs QUEUE NUMBER

insert() { # insert QUEUE NUMBER: inserts NUMBER jobs in one transaction
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ('$1', '{\"payload\":1}')$(printf ", ('$1', '{\"payload\":%s}')" $(seq 2 "$2"))"
}

logged() { [ "$(grep -c "$2" "$scratch/relay1.log")" -eq "$1" ]; } # logged TIMES TEXT

is_on_standby() { tail -1 "$scratch/relay1.log" | grep -q "on standby"; }

valid_leases() { query_returns "$1" "select count(*) from raftqueue_outbox_lease where expires_at > $now"; } # valid_leases NUMBER

lease_is_renewed() { age_lease 10 && await 20 valid_leases 1; }

rows_are_locked() { # MySQL 5.7 lacks "skip locked"
  if [ "$kind" = postgres ]; then
    query_returns 0 "select count(*) from (select id from raftqueue_outbox for update skip locked) free"
  else
    sql "$kind" "$dbport" "set innodb_lock_wait_timeout = 1; select id from raftqueue_outbox for update" >"$scratch/locked" 2>&1
    grep -q "Lock wait" "$scratch/locked"
  fi
}

full_queue_blocks_only_itself() {
  "$rq" queues set small --max-jobs 3 >"$scratch/output" && insert small 10 && insert other 2
  await 20 has_jobs other 2 && await 20 has_jobs small 3 && "$rq" queues set small --max-jobs 99 >"$scratch/output" &&
    await 20 has_jobs small 10
}

# Another transaction locks the rows, so the relay enqueues the jobs but cannot delete the rows before the database is killed.
no_job_is_duplicated() {
  stop_process "$relay1"
  insert once 9
  sql "$kind" "$dbport" "$assign_keys"
  sql "$kind" "$dbport" "begin; select id from raftqueue_outbox for update; select $sleep(60)" >"$scratch/output" 2>&1 &
  local holder=$!
  await 20 rows_are_locked
  start_relay1
  await 20 has_jobs once 9 || return 1
  kill_hard "$database_pid"
  wait "$holder"
  start_database "$kind" "$dbport" && await 20 query_returns 0 "select count(*) from raftqueue_outbox" && has_jobs once 9
}

# A database that fails over to a lagging replica assigns ids again. Here, a row is replaced while the relay waits to delete it.
reused_id_is_not_deleted() {
  stop_process "$relay1"
  insert former 2
  sql "$kind" "$dbport" "$assign_keys"
  {
    echo "begin; select id from raftqueue_outbox for update;"
    await 20 has_jobs former 2
    echo "update raftqueue_outbox set job_key = default, queue = 'reused'; commit;"
  } | sql "$kind" "$dbport" >"$scratch/output" 2>&1 &
  local holder=$!
  await 20 rows_are_locked
  start_relay1
  wait "$holder" && await 20 has_jobs reused 2
}

payloads() { "$rq" jobs "$1" --limit 1000 --json | grep -o '"payload":[0-9]*' | cut -d: -f2; } # payloads QUEUE

# Jobs with their own unique key are sent one at a time, so the relay is usually suspended with rows that it has yet to send.
suspended_relay_is_replaced() {
  local i values=""
  for i in $(seq 100); do values+=", ('slow', '{\"payload\":$i,\"unique\":{\"key\":\"$i\"}}')"; done
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ${values#, }"
  sleep 0.25
  kill -STOP "$relay1"
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ('slow', '{\"payload\":101}')"
  start_relay2
  age_lease 8
  await 30 query_returns 0 "select count(*) from raftqueue_outbox"
  local drained=$?
  kill -CONT "$relay1"
  [ "$drained" -eq 0 ] && await 20 is_on_standby && [ "$(payloads slow)" = "$(seq 101)" ]
}

session_state() { # prints the state of the one server connection behind PgBouncer's database "single"
  psql -qAt "postgres://shop@127.0.0.1:$poolport/single" -c "
    select name, setting from pg_settings union all select locktype, mode from pg_locks where locktype = 'advisory'
    union all select name, statement from pg_prepared_statements union all select 'listen', pg_listening_channels()"
}

pooled_connection_is_unchanged() {
  session_state >"$scratch/session" && insert pooled 2 &&
    capture timeout 60 "$rq" relay "postgres://shop@127.0.0.1:$poolport/single" --drain && has_jobs pooled 2 &&
    session_state | capture diff "$scratch/session" -
}

outage_is_logged_once() {
  : >"$scratch/relay1.log" # on a busy machine, the relay's first connection can time out
  kill_hard "$database_pid"
  await 20 logged 1 "The database cannot be used" || return 1
  sleep 3
  start_database "$kind" "$dbport" && insert later 2 && await 20 has_jobs later 2
  logged 1 "The database cannot be used" && logged 1 "The database can be used again" && logged 0 s3cret
}

publish "$scratch/bin"
tests/scripts/build.sh tests/integration/outbox >"$scratch/build.log" 2>&1 || abort "the shop builds" "$scratch/build.log"
tests/scripts/build.sh src/RaftQueue.Kafka >"$scratch/build.log" 2>&1 || abort "the forwarder builds" "$scratch/build.log"
for kind in $kinds; do
  echo "== $kind"
  if [ "$kind" = postgres ]; then
    sleep=pg_sleep
    now="now()"
    assign_keys="do 'begin end'"
    url="postgres://shop:s3cret@127.0.0.1:$dbport/postgres"
    connection="Host=127.0.0.1;Port=$poolport;Username=shop;Database=postgres;No Reset On Close=true"
  else
    sleep="sleep"
    now="utc_timestamp(6)"
    # On MySQL 5.7, the relay assigns the keys, which it cannot do while a check has locked the rows.
    assign_keys="update raftqueue_outbox set job_key = uuid() where job_key is null"
    url="mysql://shop:s3cret@127.0.0.1:$dbport/test"
    connection="Server=127.0.0.1;Port=$dbport;User ID=shop;Password=s3cret;Database=test"
  fi
  start_database "$kind" "$dbport" || abort "$kind starts" "$scratch/$kind.log"
  [ "$kind" = postgres ] ||
    sql "$kind" "$dbport" "create user shop@localhost identified by 's3cret'; grant all on test.* to shop@localhost"
  check "the tables are created" sql "$kind" "$dbport" "$("$rq" relay --print-schema "$kind")"
  [ "$kind" = postgres ] ||
    check "the relay works with the test queue" capture timeout 60 "$shop" test-queue "$connection" "$RAFTQUEUE_SERVER"
  start_dev "$scratch/data-$kind" --restart
  rm -f "$scratch"/{relay,forwarder}?.log "$scratch/stop"
  start_kafka || abort "the mock brokers start" "$scratch/brokers.log"

  if [ "$kind" = postgres ]; then
    start_pgbouncer "$poolport" "$dbport" || abort "PgBouncer starts" "$scratch/pgbouncer.log"
    check "a relay leaves no state in a connection that it shares through PgBouncer" pooled_connection_is_unchanged
    check "the use case works as written" use_case_works
  fi
  check_held_rows
  start_relay1
  start_forwarder 1
  start_forwarder 2
  check "a full queue does not block other queues" full_queue_blocks_only_itself
  check "the active relay renews its lease" lease_is_renewed
  check "the relay waits out a database outage and logs it once" outage_is_logged_once
  check "no job is duplicated if the database is killed before the rows are deleted" no_job_is_duplicated
  check "a row that reuses the id of a relayed row is not lost" reused_id_is_not_deleted
  check "a suspended relay is replaced, and duplicates or reorders nothing when it resumes" suspended_relay_is_replaced
  "$shop" write "$connection" "$RAFTQUEUE_SERVER" "$scratch/stop" "$seed" &
  writer=$!
  await 60 topic_has_more_than 0 || abort "a message reaches the topic" "$scratch/forwarder1.log"
  await 60 query_returns 1 "select 1 from orders where number % 3 = 0 limit 1" # Entity Framework Core starts slowly
  inject_at_random
  touch "$scratch/stop"
  check "orders are written throughout the faults" wait "$writer"
  writer=""
  check "all rows are relayed or rejected" await 60 query_returns 0 "select count(*) from raftqueue_outbox where error is null"
  "$shop" check "$connection" "$RAFTQUEUE_SERVER" | tee "$scratch/output"
  check "orders and jobs match exactly" test "${PIPESTATUS[0]}" -eq 0
  check "the topic has exactly the committed messages, first delivered in order per key" await 60 topic_matches_database
  echo "        $(wc -l <"$scratch/committed") messages committed, $(wc -l <"$scratch/topic") delivered"
  for pid in "$relay1" "$relay2"; do check "a relay stops on SIGTERM" stop_process "$pid"; done
  relay1="" relay2=""
  check "a stopped relay has released its lease" valid_leases 0
  sql "$kind" "$dbport" "delete from raftqueue_outbox"
  age_lease -3600
  check "a relay with --drain exits when the outbox is empty, even on standby" capture timeout 60 "$rq" relay "$url" --drain
  age_lease 3600
  [ "$rows" -eq 0 ] || "$shop" measure "$connection" "$RAFTQUEUE_SERVER" "$rows"
  [ "$rows" -eq 0 ] || { measure_forwarder 1 $((rows / 20)) && measure_forwarder 1000 "$rows"; }
  clean_up
done
finish
