# The part of run.sh that checks rejected rows, database schemas and the hosted relay. It runs while no other relay does.

row() { sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ('$1', $2)"; } # row QUEUE SQL-EXPRESSION

rows_left() { query_returns "$1" "select count(*) from raftqueue_outbox"; } # rows_left NUMBER

has_payloads() { [ "$(payloads "$1" | xargs)" = "$2" ]; } # has_payloads QUEUE PAYLOADS

drains() { capture timeout 120 "$rq" relay "$url" --drain "$@"; } # drains [OPTION…]

drain_fails() { # drain_fails TEXT [OPTION…]
  drains "${@:2}"
  [ $? -eq 1 ] && grep -q "$1" "$scratch/output"
}

# Runs a check, and then removes what it has left behind, so that a failure does not affect the next check.
isolated() { # isolated COMMAND…
  "$@"
  local status=$?
  stop_process "$relay1"
  relay1=""
  sql "$kind" "$dbport" "delete from raftqueue_outbox; delete from raftqueue_outbox_failed; delete from raftqueue_outbox_lease"
  return "$status"
}

large_row_holds_its_group() {
  row large "'{\"group\":\"ada\",\"payload\":1}'"
  row large "concat('{\"payload\":\"', repeat('x', 1100000), '\",\"group\":\"ada\"}')"
  row large "'{\"group\":\"ada\",\"payload\":3}'"
  row large "'{\"group\":\"grace\",\"payload\":4}'"
  row namesake "'{\"group\":\"ada\",\"payload\":5}'"
  drain_fails "of queue large was rejected" && has_payloads large "1 4" && has_payloads namesake 5 && rows_left 2 || return 1

  # Another relay takes over, and the row is corrected while it runs.
  row large "'{\"group\":\"ada\",\"payload\":6}'"
  row large "'{\"payload\":7}'"
  start_relay1
  await 30 has_payloads large "1 4 7" && drain_fails "of queue large was rejected" || return 1
  sql "$kind" "$dbport" "update raftqueue_outbox set job = '{\"group\":\"ada\",\"payload\":2}' where error is not null"
  await 60 has_payloads large "1 4 7 2 3 6" && drains
}

# The group has more rows than the relay reads at once, and a second rejected row among them.
deleted_row_frees_its_group() {
  local i values=""
  for i in $(seq 900); do
    values+=", ('long', '{\"group\":\"a\",\"payload\":$i,\"priority\":$((i == 1 || i == 700 ? 99 : 0))}')"
  done
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ${values#, }"
  drain_fails priority && rows_left 900 || return 1
  sql "$kind" "$dbport" "delete from raftqueue_outbox where job like '%\"payload\":1,%'"
  drain_fails priority && has_payloads long "$(seq 2 699 | xargs)" || return 1
  sql "$kind" "$dbport" "delete from raftqueue_outbox where job like '%\"payload\":700,%'"
  drains && has_payloads long "$({ seq 2 699 && seq 701 900; } | xargs)"
}

# On PostgreSQL, the large row also exceeds the size of a request. MySQL 5.7 limits a value to 4 MiB by default.
row_without_group_holds_nothing() {
  local bytes=9000000
  [ "$kind" = postgres ] || bytes=3000000
  row loose "'{\"priority\":99}'" && row loose "'5'" && row loose "concat('{\"payload\":\"', repeat('x', $bytes), '\"}')"
  row loose "'{\"payload\":1}'"
  drain_fails "was rejected" && row loose "'{\"payload\":2}'" && drain_fails "was rejected" && has_payloads loose "1 2" &&
    rows_left 3
}

# Neither the queue's name nor the text of the error may stop the relay.
odd_rows_are_rejected() {
  local queue nul='\u0000'
  [ "$kind" = postgres ] || nul="\\$nul"
  for queue in "" .. a/b "a b" "%" "a?b"; do row "$queue" "'{}'"; done
  row odd "'{\"$nul\":1}'" && row odd "'{\"group\":{}}'" && row odd "'{\"payload\":1}'"
  drain_fails "was rejected" && has_payloads odd 1 &&
    query_returns 8 "select count(*) from raftqueue_outbox where error is not null"
}

default_group_is_held() {
  capture "$rq" queues set fifo --group all && row fifo "'{\"priority\":99}'" && row fifo "'{\"payload\":1}'" &&
    row fifo "'{\"group\":\"other\",\"payload\":2}'" && drain_fails priority && has_payloads fifo 2
}

unique_conflict_holds_nothing() {
  local unique='"unique":{"key":"k","onConflict":"reject"}'
  row taken "'{\"group\":\"a\",\"payload\":1,$unique}'" && row taken "'{\"group\":\"a\",\"payload\":2,$unique}'" &&
    row taken "'{\"group\":\"a\",\"payload\":3}'" && drains && has_payloads taken "1 3" &&
    query_returns 1 "select count(*) from raftqueue_outbox_failed"
}

conflict_can_be_replayed() {
  local job="'{\"unique\":{\"key\":\"k\",\"onConflict\":\"reject\"}}'"
  row replayed "$job" && row replayed "$job" && drains &&
    sql "$kind" "$dbport" "insert into raftqueue_outbox (job_key, queue, job)
      select job_key, queue, job from raftqueue_outbox_failed" && drains && rows_left 0
}

# The group has more rows than the relay releases at once.
moved_rows_stay_in_order() {
  local i values=""
  for i in $(seq 600); do values+=", ('my orders', '{\"group\":\"a\",\"payload\":$i}')"; done
  sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) values ${values#, }"
  drain_fails "was rejected" && sql "$kind" "$dbport" "update raftqueue_outbox set queue = 'moved'" &&
    row moved "'{\"group\":\"a\",\"payload\":601}'" && drains && has_payloads moved "$(seq 601 | xargs)"
}

numbers_become_strings() {
  row numbers "'{\"group\":42,\"headers\":{\"version\":7},\"payload\":1}'" && drains &&
    "$rq" jobs numbers --group 42 --json | grep -q '"version":"7"'
}

rows_read() { # prints how many rows the database has read so far
  if [ "$kind" = postgres ]; then
    sql "$kind" "$dbport" "select seq_tup_read + (select sum(idx_tup_read) from pg_stat_user_indexes i where i.relid = t.relid)
      from pg_stat_user_tables t where relid = 'raftqueue_outbox'::regclass"
  else
    sql "$kind" "$dbport" "show global status like 'Handler_read%'" | awk '{ sum += $2 } END { print sum }'
  fi
}

# More than 16,000 rows are held.
held_rows_are_not_read_again() {
  local before
  row rejected "'{\"priority\":99}'" && row many "'{\"group\":\"a\",\"priority\":99}'" && row many "'{\"group\":\"a\"}'"
  for _ in $(seq 7); do
    sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) select queue, job from raftqueue_outbox"
  done
  for _ in $(seq 6); do
    sql "$kind" "$dbport" "insert into raftqueue_outbox (queue, job) select queue, job from raftqueue_outbox where queue = 'many'"
  done
  row many "'{\"group\":\"b\",\"payload\":1}'"
  drain_fails priority && has_payloads many 1 || return 1
  # Autovacuum does this within a minute. Until then, PostgreSQL plans for an empty table, and counts old row versions as read.
  [ "$kind" != postgres ] || sql "$kind" "$dbport" "vacuum analyze raftqueue_outbox"
  before=$(rows_read)
  row many "'{\"group\":\"b\",\"payload\":2}'"
  drain_fails priority && has_payloads many "1 2" || return 1
  echo "        $(($(rows_read) - before)) rows read"
  [ $(($(rows_read) - before)) -lt 8000 ]
}

works_in_a_schema() {
  local name='"Sales"'
  [ "$kind" = postgres ] || name=Sales
  sql "$kind" "$dbport" "create schema $name" &&
    { [ "$kind" = postgres ] || sql "$kind" "$dbport" "grant all on Sales.* to shop@localhost"; } &&
    drain_fails "tables cannot be used" --schema Sales &&
    sql "$kind" "$dbport" "$("$rq" relay --print-schema "$kind" --schema Sales)" &&
    sql "$kind" "$dbport" "insert into $name.raftqueue_outbox (queue, job) values ('sales', '{\"payload\":1}')" &&
    drains --schema Sales && has_payloads sales 1
}

interrupted_drain_fails() {
  capture "$rq" queues set full --max-jobs 1 && insert full 2 || return 1
  "$rq" relay "$url" --drain >"$scratch/output" 2>&1 &
  relay1=$!
  await 30 has_jobs full 1 && ! stop_process "$relay1"
}

invalid_json_is_refused() { ! row broken "'{'" 2>"$scratch/output"; }

hosted() { capture timeout 120 "$shop" "$1" "$connection" "$RAFTQUEUE_SERVER"; } # hosted SCENARIO

check_held_rows() {
  check "the database refuses a job that is not JSON" isolated invalid_json_is_refused
  check "a row of 1.1 MB holds only its group, across a takeover, until it is corrected" isolated large_row_holds_its_group
  check "deleting a rejected row frees its group, in order" isolated deleted_row_frees_its_group
  check "a rejected row without a group holds no other row" isolated row_without_group_holds_nothing
  check "an invalid queue name or field is rejected like any other row" isolated odd_rows_are_rejected
  check "a rejected row holds its queue's default group" isolated default_group_is_held
  check "a unique conflict holds nothing" isolated unique_conflict_holds_nothing
  check "a row that conflicts for the second time does not stop the relay" isolated conflict_can_be_replayed
  check "held rows whose queue is corrected stay in order" isolated moved_rows_stay_in_order
  check "a number is accepted as a group and as a header value" isolated numbers_become_strings
  check "held rows neither delay other groups nor are read by each poll" isolated held_rows_are_not_read_again
  check "an interrupted drain fails" isolated interrupted_drain_fails
  check "a drain fails without the tables, and works in a schema" isolated works_in_a_schema
  check "the health check reports missing tables and held rows" isolated hosted health
  check "the hosted relay starts after the application" isolated hosted start
  check "the hosted relay sends the rows of the shutdown, and releases its lease" isolated hosted stop
  check "the outbox writes to a schema, with Entity Framework Core's default schema on PostgreSQL" isolated hosted schema
  check "an idle relay creates no spans" isolated hosted tracing
}
