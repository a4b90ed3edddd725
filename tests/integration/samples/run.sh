#!/usr/bin/env bash
# The samples do what they say: each runs against a cluster, in the way that its first lines tell.
# Usage: run.sh. Needs python3 and node. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
port="${RAFTQUEUE_SAMPLES_PORT:-18701}"
node="http://127.0.0.1:$port"
servers="$node,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"
web="http://127.0.0.1:$((port + 3))"
running=()

clean_up() {
  [ "${#running[@]}" -eq 0 ] || kill "${running[@]}" 2>/dev/null
  wait
}

tell_more() { tail -n 20 "$scratch/output" "$scratch"/*.log; }

start() { # start NAME COMMAND…
  local name="$1"
  shift
  "$@" >"$scratch/$name.log" 2>&1 &
  running+=($!)
}

said() { # said TEXT COMMAND…
  local text="$1"
  shift
  "$@" >"$scratch/output" 2>&1
  grep -qF -- "$text" "$scratch/output"
}

prints() { await 60 said "$@"; } # prints TEXT COMMAND…: what it prints has the text in it, sooner or later

dotnet build samples/aspnet -c Release -v q -nologo >"$scratch/build.log" && dotnet build samples/reminders -c Release -v q -nologo >>"$scratch/build.log" \
  || give_up "the samples build" "$scratch/build.log"
publish "$scratch/bin"
start dev "$scratch/bin/raftqueue" dev --port "$port" --data "$scratch/data"
await 60 grep -qs "nodes ready" "$scratch/dev.log" || give_up "three nodes start" "$scratch/dev.log"

worker_does() { # worker_does NAME COMMAND…: it stops a cancelled job, does a good one, and says why a bad one failed; its first server is not there
  local name="$1" good bad long
  shift
  start "$name" "$@" http://127.0.0.1:1 "$node"
  long="$("$scratch/bin/raftqueue" enqueue thumbnails '{"file":"long.gif","frames":9000}' --server "$node" --json | grep -o '"id":"[^"]*' | cut -d'"' -f4)"
  prints '"state":"leased"' curl -fsS "$node/v1/jobs/$long" && curl -fsS -X DELETE "$node/v1/jobs/$long" >"$scratch/output" || return 1
  good="$("$scratch/bin/raftqueue" enqueue thumbnails '{"file":"a.png"}' --server "$node" --json | grep -o '"id":"[^"]*' | cut -d'"' -f4)"
  prints a-small.png curl -fsS "$node/v1/jobs/$good" || return 1
  bad="$(curl -fsS "$node/v1/queues/thumbnails/jobs" -H 'Content-Type: application/json' -d '{"payload":{},"maxAttempts":1}' | grep -o '"id":"[^"]*' | cut -d'"' -f4)"
  prints '"state":"dead"' curl -fsS "$node/v1/jobs/$bad" || return 1
  grep -q "\"worker\":\"$name\"" "$scratch/output" || return 1
  kill "${running[-1]}" && wait "${running[-1]}"
  unset 'running[-1]'
}
check "a worker in Python" worker_does python python3 samples/python/worker.py
check "a worker in Node.js" worker_does node node samples/node/worker.mjs

export_runs() {
  start aspnet dotnet run --no-build -c Release --project samples/aspnet -- --urls "$web" --RaftQueueServers "$servers"
  prints Healthy curl -fsS "$web/healthz" || return 1
  curl -fsS -D "$scratch/head" -o "$scratch/output" "$web/exports" -H 'Content-Type: application/json' -d '{"customer":7}' || return 1
  local place
  place="$(sed -n 's/^Location: \(.*\)\r$/\1/p' "$scratch/head")"
  prints '"file":"customer-7.csv"' curl -fsS "$web$place"
}
check "an export behind a web application" export_runs

# Workers of all three steps die, again and again, while 200 orders go through.
orders_arrive() {
  local queue step
  export RAFTQUEUE_SERVER="$servers"
  for queue in payments parcels shipments; do
    curl -fsS -X PATCH "$node/v1/queues/$queue" -H 'Content-Type: application/json' -d '{"defaults":{"retry":{"backoff":"fixed","baseMs":200}}}' >"$scratch/output" || return 1
  done
  seq 200 | "$scratch/bin/raftqueue" enqueue payments - 2>"$scratch/output" || return 1
  (
    for i in $(seq 12); do
      for step in "payments parcels" "parcels shipments" "shipments delivered"; do
        timeout -s KILL "0.$((RANDOM % 9 + 1))" "$scratch/bin/raftqueue" work "${step% *}" --concurrency 8 --lease-ms 500 -- samples/orders/step.sh "${step#* }" &
      done
      wait
    done
  ) >"$scratch/orders.log" 2>&1
  for _ in $(seq 60); do
    for step in "payments parcels" "parcels shipments" "shipments delivered"; do
      "$scratch/bin/raftqueue" work "${step% *}" --drain --concurrency 8 -- samples/orders/step.sh "${step#* }" >"$scratch/orders.log" 2>&1
    done
    said '"ready":200,' curl -fsS "$node/v1/queues/delivered" && break
  done
  for queue in parcels shipments delivered; do
    said '"enqueuedTotal":200,' curl -fsS "$node/v1/queues/$queue" || return 1
  done
  [ "$(curl -fsS "$node/v1/jobs?queue=delivered&limit=1000&fields=payload" | grep -o '"payload":[0-9]*' | sort -u | wc -l)" -eq 200 ]
}
check "orders go through three steps whose workers die" orders_arrive

start reminders dotnet run --no-build -c Release --project samples/reminders -- 5000 "$servers"
check "reminders come and are scheduled again" prints "Dear user 1, this is reminder 1." cat "$scratch/reminders.log"
check "every user has a reminder" prints '"scheduled":5000' curl -fsS "$node/v1/queues/reminders"
finish
