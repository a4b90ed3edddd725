#!/usr/bin/env bash
# Starts and stops an ASP.NET Core application under load. It has a slow hosted service and jobs of one attempt, and every stop
# begins during a long job and a request that outlasts the shutdown timeout. Only `make soak` runs this suite.
#
# Usage: run.sh [ROUNDS], by default 20. Needs curl and jq. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
rounds="${1:-20}"
url="http://127.0.0.1:$((port + 10))"
app_pid="" load_pid=""
export RAFTQUEUE_SERVER="http://127.0.0.1:$port" Logging__LogLevel__Default=Warning

clean_up() {
  [ -z "$load_pid" ] || stop_process "$load_pid"
  [ -z "$app_pid" ] || stop_process "$app_pid"
  stop_dev
}

on_failure() {
  curl -s "$RAFTQUEUE_SERVER/v1/jobs?queue=work&state=dead&limit=100" | jq -r '.jobs[].error' | grep -v '^ ' | sort | uniq -c
}

enqueue() { curl -sf -X POST "$url/work?isLong=$1" >>"$scratch/confirmed"; } # enqueue IS-LONG

printed() { await 120 grep -qF "$1" "$scratch/app.log"; } # printed TEXT

start_app() { # start_app [ARGUMENT…]
  : >"$scratch/app.log"
  dotnet tests/integration/aspnet-host/bin/Release/net11.0/WebHost.dll --urls "$url" --shutdownTimeoutSeconds 5 "$@" \
    >"$scratch/app.log" 2>&1 &
  app_pid=$!
  await 120 enqueue false || abort "the application starts" "$scratch/app.log"
}

stop_app() {
  local pid="$app_pid"
  app_pid=""
  stop_process "$pid"
}

counts_satisfy() { curl -sf "$RAFTQUEUE_SERVER/v1/queues/work" | jq -e ".counts | $1" >/dev/null; } # counts_satisfy CONDITION

confirmed_jobs_succeeded() {
  sort -u "$scratch/confirmed" | sed "s|.*|url = $RAFTQUEUE_SERVER/v1/jobs/&|" | curl -s --config - |
    jq -es --argjson count "$(wc -l <"$scratch/confirmed")" 'length == $count and all(.state == "succeeded" and .attempt == 1)'
} >/dev/null

dotnet build tests/integration/aspnet-host -c Release -v q -nologo &>"$scratch/build.log" ||
  abort "the application builds" "$scratch/build.log"
publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1
curl -sf -X PUT "$RAFTQUEUE_SERVER/v1/queues/work" --json '{"keepFinished":1000000}' >/dev/null || abort "the queue is created"

for ((round = 1; round <= rounds; round++)); do
  # The backlog tempts the next worker to start before the application has.
  jq -n '{jobs: [range(50) | {type: "WebHost.Work", payload: {isLong: false}, maxAttempts: 1}]}' |
    curl -sf "$RAFTQUEUE_SERVER/v1/queues/work/jobs" --json @- | jq -er '.jobs[].id' >>"$scratch/confirmed" ||
    abort "the backlog is enqueued"
  start_app
  while :; do enqueue false; sleep 0.03; done &
  load_pid=$!
  enqueue true
  printed "A long job has begun." || abort "a long job runs" "$scratch/app.log"
  curl -s "$url/slow" >/dev/null &
  printed "The slow request has begun." || abort "the slow request arrives" "$scratch/app.log"
  check "stop $round ends with exit code 0" stop_app
  stop_process "$load_pid"
  load_pid=""
  check "stop $round leaves no job leased or dead" counts_satisfy '.leased + .dead == 0'
done

start_app --FinishLongJobs true
check "the remaining jobs finish" await 120 counts_satisfy '.ready + .leased + .scheduled == 0'
check "all $(wc -l <"$scratch/confirmed") confirmed jobs have succeeded in one attempt" confirmed_jobs_succeeded
finish
