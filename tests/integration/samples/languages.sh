#!/usr/bin/env bash
# Runs the Java, Python, Elixir and Ruby subsections of docs/use-cases.md against a cluster and PostgreSQL.
# Usage: languages.sh. Needs root if one of the Debian packages below is missing. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
packages=(
  curl jq postgresql python3-aiohttp default-jdk-headless libpostgresql-jdbc-java
  elixir erlang-dev erlang-inets erlang-jiffy ruby-activerecord ruby-pg
)
database_port=$((port + 10))
groups=()
export PATH="$scratch/bin:/usr/bin:$PATH" PYTHONPATH=clients/python/src PYTHONDONTWRITEBYTECODE=1
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" RAFTQUEUE_DATABASE="postgres://shop@127.0.0.1:$database_port/postgres"
export JDBC_URL="jdbc:postgresql://127.0.0.1:$database_port/postgres?user=shop" CLASSPATH=/usr/share/java/postgresql.jar

stop_blocks() {
  [ "${#groups[@]}" -eq 0 ] || { kill -- "${groups[@]/#/-}" && wait "${groups[@]}"; } 2>/dev/null
  groups=()
}

clean_up() {
  stop_blocks
  stop_dev
  [ -z "$database_pid" ] || stop_process "$database_pid"
}

on_failure() { tail -n 10 "$scratch/output" "$scratch"/*.log | cut -c 1-500; }

install_packages() {
  [ "$(dpkg-query -W -f '${Status}\n' "${packages[@]}" | grep -c ' installed$')" -ne "${#packages[@]}" ] || return 0
  apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" &&
    . tests/scripts/databases.sh # finds the programs of a newly installed PostgreSQL
}

page() { python3 tests/integration/samples/page.py "$@"; }

block() { page --languages block sh "$1" | tee -a "$scratch/used"; } # block TEXT: prints the commands that contain TEXT

run_block() { block "$1" | bash -eo pipefail >"$scratch/output" 2>&1; } # run_block TEXT

start_block() { # start_block LOG TEXT [PORT]: runs the block in its own process group, as a terminal does
  local commands
  commands="$(block "$2")" || return 1
  setsid bash -eo pipefail -c "${commands//810[0-9]/${3:-}}" >>"$scratch/$1.log" 2>&1 &
  groups+=($!)
}

answers() { # answers PATH JQ-CONDITION
  curl -fsS "$RAFTQUEUE_SERVER/v1/$1" >"$scratch/output" && jq -e "$2" "$scratch/output" >/dev/null
}

selects() { [ "$(sql postgres "$database_port" "select $1")" = "$2" ]; } # selects QUERY RESULT

listens() { [ -n "$(ss -Hltn "sport = :$1")" ]; } # listens PORT

# The instances start first, so that one cannot finish all records while the other is still being compiled.
records_are_shared() {
  local instance
  for instance in $((port + 11)) $((port + 12)); do
    start_block java Records.java "$instance" && await 120 listens "$instance" || return 1
  done
  run_block records.sql && await 120 selects "count(processed_by), count(distinct processed_by) from records" "20|2" &&
    [ "$(grep -c 'record .* started' "$scratch/java.log")" -eq 20 ]
}

# Both instances append to one log, which therefore has the events in order.
heavy_records_are_limited() {
  awk '/^Heavy.*started/ && ++running > most { most = running } /^Heavy.*finished/ { running-- } END { exit most != 2 }' \
    "$scratch/java.log"
}

due_times() { # due_times DAYS: prints each feed with its due time in seconds, plus this many days
  local cursor=""
  while answers "jobs?queue=feeds&limit=1000${cursor:+&cursor=$cursor}" .jobs; do
    jq -r --argjson days "$1" '.jobs[] | "\(.payload) \((.runAt[:19] + "Z" | fromdate) + $days * 86400)"' "$scratch/output"
    cursor="$(jq -r '.next // empty | @uri' "$scratch/output")"
    [ -n "$cursor" ] || break
  done | sort
}

feeds_are_due_a_day_later() { due_times 0 | cmp -s - "$scratch/expected"; }

feeds_are_pulled_ahead() {
  { raftqueue queues set feeds --max-attempts 1 && raftqueue queues pause feeds; } >"$scratch/output" &&
    start_block python feeds.py && await 60 answers queues/feeds '.counts.scheduled == 3000' &&
    due_times 1 >"$scratch/expected" && [ "$(wc -l <"$scratch/expected")" -eq 3000 ] &&
    raftqueue queues resume feeds >"$scratch/output" && await 60 feeds_are_due_a_day_later &&
    [ "$(grep -c 'is refreshed' "$scratch/python.log")" -eq 3000 ]
}

by_account() { grep ': booked in attempt' | sort -s -k 1,1; }

bookings_are_posted() {
  start_block elixir ledger.exs $((port + 13)) && python3 samples/bookings/send.py >"$scratch/output" 2>&1 &&
    await 60 answers queues/ledger '.counts.succeeded == 8' &&
    diff <(page block text booked | by_account) <(by_account <"$scratch/elixir.log") >"$scratch/output"
}

committed_bookings_are_relayed() {
  { raftqueue relay --print-schema postgres && cat samples/kafka/bookings.sql; } | sql postgres "$database_port" &&
    run_block bookings.rb && selects "balance from accounts where name = 'grace'" 30 &&
    raftqueue work bookings --drain -- cat >"$scratch/output" 2>&1 &&
    answers "jobs?queue=bookings" \
      '.jobs | map(select(.group == "grace")) | sort_by(.finishedAt) | map(.payload.amount) == [50, -20]'
}

every_block_was_used() { diff <(page --languages blocks sh | sort -u) <(sort -u "$scratch/used") >"$scratch/output"; }

install_packages >"$scratch/install.log" 2>&1 || abort "the packages are installed" "$scratch/install.log"
publish "$scratch/bin"
start_dev "$scratch/data"
start_database postgres "$database_port" || abort "PostgreSQL starts" "$scratch/postgres.log"

check "Python: all 3,000 feeds are pulled ahead once, and keep their time of day" feeds_are_pulled_ahead
stop_blocks
check "Ruby: only the committed bookings become jobs, in order" committed_bookings_are_relayed
check "Java: two instances share the records, and process each once" records_are_shared
check "Java: two heavy records are processed at a time" heavy_records_are_limited
stop_blocks
check "Elixir: each booking is posted once and in order, although it is sent twice or fails" bookings_are_posted
check "the code in the use cases is copied from the samples" page --languages excerpts
check "every command was run" every_block_was_used
finish
