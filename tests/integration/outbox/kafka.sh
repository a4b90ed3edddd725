# The Kafka part of run.sh: librdkafka's mock brokers, two forwarders, and a consumer that records what reaches the topic.
forwarder_program="$PWD/src/RaftQueue.Kafka/bin/Release/net10.0/raftqueue-kafka"
forwarders=()
brokers_pid=""
consumer_pid=""

find_brokers() { brokers="$(grep -m1 -oE '127\.0\.0\.1:[0-9]+(,127\.0\.0\.1:[0-9]+){2}' "$scratch/brokers.log")"; }

# The consumer reads throughout the run, because the mock brokers keep only the latest records.
start_kafka() {
  : >"$scratch/brokers.log"
  kcat -C -b unused -X test.mock.num.brokers=3 -t unused -E >"$scratch/brokers.log" 2>&1 &
  brokers_pid=$!
  await 20 find_brokers && capture kcat -L -b "$brokers" -t ledger || return 1
  kcat -C -b "$brokers" -t ledger -o beginning -E -q -u -f '%k %h %s\n' >"$scratch/topic" 2>"$scratch/consumer.log" &
  consumer_pid=$!
  capture "$rq" queues set ledger --lease 2s --max-attempts 1000
}

start_forwarder() { # start_forwarder NUMBER
  "$forwarder_program" "kafka://$brokers/ledger" --forward ledger >>"$scratch/forwarder$1.log" 2>&1 &
  forwarders[$1]=$!
}

restart_forwarder() { kill_hard "${forwarders[$1]}"; start_forwarder "$1"; } # restart_forwarder NUMBER

topic_has_more_than() { [ "$(wc -l <"$scratch/topic")" -gt "$1" ]; } # topic_has_more_than RECORDS

every_key_is_leased() { query_returns "$("$rq" jobs ledger --state leased --json | wc -l)" "select count(*) from ledger"; }

# The forwarders are killed with records that Kafka has not confirmed, which would be lost if their jobs had been acked.
kill_forwarders_in_outage() {
  await 30 topic_has_more_than "$(wc -l <"$scratch/topic")"
  kill -STOP "$brokers_pid"
  check "jobs stay leased while Kafka does not respond" await 60 every_key_is_leased
  restart_forwarder 1
  restart_forwarder 2
  kill -CONT "$brokers_pid"
}

# A repeated delivery has the same headers, which include the job's id.
first_deliveries() { awk '!seen[$2]++ { print $1, $3 }' "$scratch/topic" | sort -s -k1,1; }

committed_messages() {
  sql "$kind" "$dbport" "select concat(name, ' ', version) from ledger" |
    awk '{ for (version = 1; version <= $2; version++) print $1, version }' | sort -s -k1,1
}

topic_matches_database() {
  committed_messages >"$scratch/committed" && [ -s "$scratch/committed" ] &&
    first_deliveries | capture diff "$scratch/committed" -
}

# Runs the commands of the use case twice, as a reader might. The topic then has both committed bookings twice.
use_case_works() {
  local commands expected=$'ada {"amount" : 50}\nada {"amount" : -20}'
  commands="$(sed -n '/^## From a database table to Kafka/,/^##/p' docs/use-cases.md | sed -n '/^```sh$/,/^```$/{/^```/!p}')"
  for expected in "$expected" "$expected"$'\n'"$expected"; do
    PATH="$scratch/bin:${forwarder_program%/*}:$PATH" RAFTQUEUE_DATABASE="$url" KAFKA="$brokers" \
      capture timeout 120 bash -e -o pipefail -c "$commands" && [ "$(grep '^ada ' "$scratch/output")" = "$expected" ] || return 1
  done
}

measure_forwarder() { # measure_forwarder KEYS JOBS: the time includes the start of the process
  local queue="keys-$1" first start
  for first in $(seq 0 1000 $(($2 - 1))); do
    seq "$first" $((first + 999 < $2 ? first + 999 : $2 - 1)) |
      awk -v keys="$1" '{ printf "%s{\"group\":\"%d\",\"payload\":%d}", (NR > 1 ? "," : "{\"jobs\":["), $1 % keys, $1 }
        END { print "]}" }' |
      capture curl -fsS --noproxy '*' --json @- "http://127.0.0.1:$port/v1/queues/$queue/jobs" ||
      abort "jobs are enqueued" "$scratch/output"
  done
  start=$(date +%s%3N)
  check "the queue is forwarded" capture "$forwarder_program" "kafka://$brokers/$queue" --forward "$queue" --drain
  echo "$2 jobs with $1 keys: $(($2 * 1000 / ($(date +%s%3N) - start))) per second"
}
