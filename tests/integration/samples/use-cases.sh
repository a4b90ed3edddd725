# The checks of docs/use-cases.md, which run.sh sources. Each ```sh block of the page is the input of one terminal.
searches_port=$((port + 6))
status_url=""
victim=""
declare -A group_of=()
export ConnectionStrings__queue="$servers" PYTHONDONTWRITEBYTECODE=1

page() { /usr/bin/python3 tests/integration/samples/page.py "$@"; }

block() { # block TEXT: prints the commands of the block that contains TEXT, with this suite's ports and directories
  page block sh "$1" | tee -a "$scratch/used" |
    sed "s|\([ :]\)8000|\1$searches_port|; s|~/.venvs|$scratch/venvs|g; s|\./clients/python|$scratch/python|"
}

run_block() { # run_block TEXT [ARGUMENT…]: the arguments are added to the last command
  local commands
  commands="$(block "$1")" && bash -eo pipefail -c "$commands ${*:2}" >"$scratch/output" 2>&1
}

start_block() { # start_block NAME TEXT [ARGUMENT…]: runs the block in its own process group, as a terminal does
  local commands
  commands="$(block "$2")" || return 1
  setsid bash -eo pipefail -c "$commands ${*:3}" >"$scratch/$1.log" 2>&1 &
  group_of[$1]=$!
}

await_block() { # await_block NAME: waits for the end, and returns the exit code
  local group="${group_of[$1]}"
  await 120 eval "! kill -0 -- -$group 2>/dev/null" && unset "group_of[$1]" && wait "$group"
}

stop_block() { # stop_block NAME [SIGNAL]
  { kill -"${2:-TERM}" -- "-${group_of[$1]}" && await_block "$1"; } 2>/dev/null
  [[ ! -v group_of[$1] ]]
}

every_block_was_used() { diff <(page blocks sh | sort -u) <(sort -u "$scratch/used") >"$scratch/output"; }

without_numbers() { sed -E 's/[0-9][0-9,.]*/N/g' "$@"; }

looks_like() { # looks_like TEXT FILE: each line of the output block that contains TEXT is in the file, apart from its numbers
  page block text "$1" >"$scratch/expected" &&
    ! without_numbers "$scratch/expected" | grep -vxFf <(without_numbers "$2") >"$scratch/output"
}

answers() { curl -fsS "$1" >"$scratch/output" 2>&1 && jq -e "$2" "$scratch/output" >/dev/null; } # answers URL JQ-CONDITION

# CI cannot reach PyPI, so pip finds the packages among Debian's, whose declared dependencies conflict and are not resolved.
# It builds in the source folder, so it gets a copy.
python_is_set_up() {
  local commands
  mkdir "$scratch/python" && cp -r clients/python/{src,pyproject.toml,README.md} "$scratch/python" &&
    commands="$(block "pip install")" || return 1
  PIP_NO_INDEX=1 PIP_NO_DEPS=1 PIP_NO_BUILD_ISOLATION=0 bash -e \
    -c "${commands/python3 -m venv//usr/bin/python3 -m venv --system-site-packages --without-pip}" >"$scratch/output" 2>&1 &&
    PATH="$scratch/venvs/jobs/bin:$PATH"
}

search_is_started() {
  local url="http://127.0.0.1:$searches_port"
  start_block searches "uvicorn app:app" && start_block first-searcher "raftqueue worker" &&
    await 60 answers "$url/openapi.json" .paths && run_block "curl -i" || return 1
  cp "$scratch/output" "$scratch/accepted"
  status_url="$(sed -n 's/^location: \(.*\)\r$/\1/p' "$scratch/accepted")"
  tr -d '\r' <"$scratch/accepted" | sed "s/${status_url##*/}/ID/" >"$scratch/response"
  looks_like "202 Accepted" "$scratch/response" &&
    await 60 answers "$status_url" '.state == "leased" and .percent > 0 and .percent < 100 and .primes == null'
}

search_is_interrupted() {
  # Each worker process has its own group, and would finish its job if only the supervisor were killed.
  kill -STOP -- "-${group_of[first-searcher]}" &&
    sed -n 's/.*Started worker process \([0-9]*\)\.$/\1/p' "$scratch/first-searcher.log" | xargs kill -KILL || return 1
  stop_block first-searcher KILL && answers "$status_url" '.state == "leased"' && start_block searcher "raftqueue worker"
}

shows_result() {
  local commands
  commands="$(block searches/ID)" &&
    [ "$(bash -c "${commands/ID/${status_url##*/}}" 2>&1 | tee "$scratch/output")" = \
      "$(page block text '"succeeded"' | sed "s|http[^\"]*|$status_url|")" ]
}

search_is_finished() {
  await 120 shows_result &&
    answers "$node/v1/jobs/${status_url##*/}" '.attempts | first.error == "lease expired" and first.worker != last.worker' &&
    stop_block searcher && stop_block searches
}

# Of 10,000 users, number 400 is due after 57.5 minutes, and number 1,000 after 144 minutes.
reminders_are_pulled_ahead() {
  local jobs="$node/v1/jobs?queue=reminders&uniqueKey"
  local minutes='def seconds: .[:19] + "Z" | fromdate; .jobs[0] | ((.runAt | seconds) - (.createdAt | seconds)) / 60'
  start_block reminders samples/reminders && await 300 grep -q "users have a reminder" "$scratch/reminders.log" &&
    await 60 answers "$jobs=user-400" '.jobs | map(.runs) == [1]' &&
    answers "$jobs=user-400" "$minutes - 24 * 60 | . >= 57 and . < 70" &&
    answers "$jobs=user-1000" '.jobs | map(.runs) == [0]' &&
    await 60 answers "$node/v1/queues/reminders" '.counts.scheduled == 10000' &&
    looks_like "min early" "$scratch/reminders.log" && stop_block reminders
}

producer_waits() {
  start_block producer bookings/send.py && prints "ada 3:" cat "$scratch/producer.log" &&
    answers "$node/v1/queues/ledger" '.counts | .ready == 2 and .blocked == 3' &&
    diff <(page block text duplicate) "$scratch/producer.log" >"$scratch/output" && kill -0 "${group_of[producer]}"
}

bookings_by_account() { grep booked | sort -s -k 1,1; } # The order between accounts varies.

bookings_are_posted() {
  start_block bookkeeper bookings/work.py && await_block producer &&
    await 60 answers "$node/v1/queues/ledger" '.counts.succeeded == 8' && stop_block bookkeeper &&
    [ "$(grep -c ': enqueued, duplicate$' "$scratch/producer.log")" -eq 8 ] &&
    answers "$node/v1/jobs?queue=ledger" \
      '[.jobs[].attempts[].error // empty] | length == 1 and (.[0] | startswith("ConnectionError"))' &&
    diff <(page block text booked | bookings_by_account) <(bookings_by_account <"$scratch/bookkeeper.log") >"$scratch/output"
}

reports() { grep -h "writes the sales report" "$scratch"/instance-?.log; }

has_reports() { [ "$(reports | wc -l)" -ge "$1" ]; } # has_reports COUNT

reports_continue() { await 120 has_reports $(($(reports | wc -l) + 2)); }

schedule_survives() {
  local name leader
  run_block "dotnet build" || return 1
  for name in instance-{1,2,3}; do start_block "$name" --no-build || return 1; done
  for name in instance-{1,2,3}; do prints "Application started" cat "$scratch/$name.log" || return 1; done
  reports_continue || return 1
  victim="$(basename "$(grep -l "writes the sales report" "$scratch"/instance-?.log | head -1)" .log)"
  # An interrupted job is allowed, but its lease would delay the suite by half a minute.
  await 60 answers "$node/v1/queues/sales-reports" '.counts.leased == 0' || return 1
  stop_block "$victim" KILL && reports_continue && await 60 answers "$node/v1/cluster" '.shards[0].leader' || return 1
  leader="$(jq '.shards[0].leader' "$scratch/output")"
  kill -KILL "$(process_of "$leader")" && prints "(signal 9)" cat "$scratch/dev.log" && reports_continue
}

# The jobs must be one second apart, without a gap. Only the instance that was killed may have written a report in vain.
occurrences_ran_once() {
  local name
  await 60 run_block "schedules delete" &&
    await 120 answers "$node/v1/jobs?queue=sales-reports&limit=1000" '.jobs | all(.state == "succeeded")' || return 1
  mv "$scratch/output" "$scratch/jobs"
  for name in instance-{1,2,3}; do [ "$name" = "$victim" ] || stop_block "$name" || return 1; done
  jq -e '[.jobs[].scheduledFor[:19] + "Z" | fromdate] | sort | length >= 6 and . == [range(first; last + 1)]' "$scratch/jobs" \
    >"$scratch/output" || return 1
  jq -r '.jobs[] | .scheduledFor[11:19] as $time | .attempts[] | select(.outcome != "succeeded") | "\(.worker) \($time)"' \
    "$scratch/jobs" >"$scratch/interrupted"
  diff <(jq -r '.jobs[].scheduledFor[11:19]' "$scratch/jobs" | sort) <(acknowledged_reports | sort) >"$scratch/output" &&
    looks_like "sales report" <(reports)
}

acknowledged_reports() { # prints the time of each report, unless the killed instance wrote it in an attempt that did not succeed
  local process time killed
  killed="$(awk '/writes the sales report/ { print $2; exit }' "$scratch/$victim.log")"
  reports | tr -d . | while read -r _ process _ _ _ _ _ time; do
    [ "$process" = "$killed" ] && grep -q "[^0-9]$killed $time$" "$scratch/interrupted" || echo "$time"
  done
}

benchmark_prints_table() {
  RAFTQUEUE_PUBLISHED="$scratch/bin" RAFTQUEUE_DURABILITY_PORT=$((port + 20)) run_block durability.sh 1 --jobs 100 || return 1
  grep -A 7 -F '| | Three nodes' "$scratch/output" | without_numbers >"$scratch/table"
  grep -A 7 -F '| | Three nodes' docs/use-cases.md | without_numbers | diff - "$scratch/table" >"$scratch/output"
}
