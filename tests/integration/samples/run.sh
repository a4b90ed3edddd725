#!/usr/bin/env bash
# Runs each sample against a cluster, as described in the sample's header comment or in docs/use-cases.md.
# Usage: run.sh. Needs jq, node, npm, and Debian's python3-{aiohttp,fastapi,pip,uvicorn,venv,wheel}.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
node="http://127.0.0.1:$port"
servers="$node,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"
web="http://127.0.0.1:$((port + 3))"
running=()

clean_up() {
  [ "${#running[@]}" -eq 0 ] || kill "${running[@]}" 2>/dev/null
  [ "${#group_of[@]}" -eq 0 ] || kill -- "${group_of[@]/#/-}" 2>/dev/null
  wait
}

on_failure() { tail -n 20 "$scratch/output" "$scratch"/*.log; }

start() { # start NAME COMMAND…
  local name="$1"
  shift
  "$@" >"$scratch/$name.log" 2>&1 &
  running+=($!)
}

output_contains() { # output_contains TEXT COMMAND…
  local text="$1"
  shift
  "$@" >"$scratch/output" 2>&1
  grep -qF -- "$text" "$scratch/output"
}

prints() { await 60 output_contains "$@"; } # prints TEXT COMMAND…: retries the command until its output contains TEXT

. tests/integration/samples/use-cases.sh
publish "$scratch/bin"
export PATH="$scratch/bin:$PATH" RAFTQUEUE_SERVER="$servers"
start_block dev "raftqueue dev" --restart --port "$port" --peer-port $((port + 10)) --data "$scratch/data"
await 60 grep -qs "nodes ready" "$scratch/dev.log" || abort "three nodes start" "$scratch/dev.log"

# These three come first, so that the other checks run while the lease of the killed worker expires.
check "the Python client is installed into a virtual environment" python_is_set_up
check "a search gets 202 and a status URL, which shows its progress" search_is_started
check "the worker is killed during the search" search_is_interrupted

thumbnail_is_made() {
  local url="http://127.0.0.1:$((port + 4))" location
  tests/scripts/typescript-client.sh "$scratch/node" >"$scratch/output" 2>&1 && cp samples/node/*.mjs "$scratch/node" || return 1
  start node-web env PORT=$((port + 4)) node "$scratch/node/server.mjs"
  prints Listening cat "$scratch/node-web.log" || return 1
  [ "$(curl -sS -o "$scratch/output" -w '%{http_code}' -X POST "$url/thumbnails")" = 400 ] || return 1
  prints "HTTP/1.1 202" curl -isS -X POST "$url/thumbnails?file=cat.png" || return 1
  location="$(sed -n 's/^Location: \(.*\)\r$/\1/p' "$scratch/output")"
  prints '"state":"ready"' curl -fsS "$url$location" || return 1
  start node-worker node "$scratch/node/worker.mjs"
  prints '"file":"cat-small.png"' curl -fsS "$url$location" || return 1
  kill "${running[-1]}" && wait "${running[-1]}" && unset 'running[-1]'
}
check "the Node.js endpoint returns a status URL, and its worker makes the thumbnail" thumbnail_is_made

export_runs() {
  tests/scripts/build.sh samples/aspnet >"$scratch/output" || return 1
  start aspnet dotnet run --no-build -c Release --project samples/aspnet -- --urls "$web" --ConnectionStrings:queue "$servers"
  prints Healthy curl -fsS "$web/healthz" || return 1
  curl -fsS -D "$scratch/head" -o "$scratch/output" "$web/exports" -H 'Content-Type: application/json' -d '{"customer":7}' ||
    return 1
  local location
  location="$(sed -n 's/^Location: \(.*\)\r$/\1/p' "$scratch/head")"
  prints '"file":"customer-7.csv"' curl -fsS "$web$location"
}
check "the web application runs an export" export_runs

order_is() { # order_is ID EFFECT…: the saga has had exactly these effects
  [ "$(sed -n "s/^Order $1 is //p" "$scratch/saga.log" | xargs)" = "${*:2}" ]
}

saga_ships_or_refunds() {
  local shipped refunded
  tests/scripts/build.sh samples/saga >"$scratch/output" || return 1
  start saga dotnet run --no-build -c Release --project samples/saga
  read -r shipped refunded < <(grep '^raftqueue enqueue' samples/saga/README.md | bash | xargs)
  prints '"state":"succeeded"' curl -fsS "$node/v1/jobs/$shipped" &&
    prints '"state":"dead"' curl -fsS "$node/v1/jobs/$refunded" &&
    raftqueue job retry "$refunded" >"$scratch/output" &&
    prints '"state":"dead"' curl -fsS "$node/v1/jobs/$refunded" &&
    [ "$(curl -fsS "$node/v1/jobs/$refunded/logs" | jq -r '.logs[].message' | grep -c '^Step "ship"')" = 1 ] &&
    order_is 1 reserved charged shipped && order_is 2 reserved charged refunded restocked
}
check "the saga ships one order and undoes the other, which a retry does not ship" saga_ships_or_refunds

pages_are() { # pages_are JQ-CONDITION: tests the list of the crawler's jobs
  curl -fsS "$node/v1/jobs?queue=pages" >"$scratch/output" && jq -e ".jobs | $1" "$scratch/output" >/dev/null
}

# The pages link to themselves, to each other, to a redirect, to a missing page and to another host.
site_is_crawled() {
  local host="127.0.0.1:$((port + 5))"
  mkdir -p "$scratch/site/b"
  echo '<a href="/"> <a href="a.html#top"> <a href="b"> <a href="http://127.0.0.1:1/"> <a href="//[">' >"$scratch/site/index.html"
  echo '<a href="/"> <a href="b/">' >"$scratch/site/a.html"
  echo '<a href="../a.html"> <a href="missing.html">' >"$scratch/site/b/index.html"
  start site /usr/bin/python3 -m http.server --bind 127.0.0.1 --directory "$scratch/site" "${host#*:}"
  prints a.html curl -fsS "http://$host/" || return 1
  start crawler env REVISIT_SECONDS=0.5 PYTHONPATH=clients/python/src \
    /usr/bin/python3 -B samples/python/crawler.py "http://$host/"
  await 60 pages_are 'map(select(.runs >= 2)) | length >= 4' && await 60 pages_are 'any(.state == "dead")' || return 1
  kill "${running[-1]}" && wait "${running[-1]}" && unset 'running[-1]' || return 1
  pages_are "all(.group == \"$host\" and .state != \"leased\") and
    ([.[].payload | ltrimstr(\"http://$host\") | select(. != \"/b/missing.html\")] | sort) ==
    [\"/\", \"/a.html\", \"/b\", \"/b/\"]"
}
check "the Python crawler keeps one job for each page, and revisits it" site_is_crawled

# The workers of all three steps are killed repeatedly while 200 orders are processed.
orders_arrive() {
  local queue step
  for queue in payments parcels shipments; do
    curl -fsS -X PATCH "$node/v1/queues/$queue" -H 'Content-Type: application/json' \
      -d '{"defaults":{"retry":{"backoff":"fixed","baseMs":200}}}' >"$scratch/output" || return 1
  done
  seq 200 | "$scratch/bin/raftqueue" enqueue payments - 2>"$scratch/output" || return 1
  (
    for _ in $(seq 12); do
      for step in "payments parcels" "parcels shipments" "shipments delivered"; do
        timeout -s KILL "0.$((RANDOM % 9 + 1))" "$scratch/bin/raftqueue" work "${step% *}" --concurrency 8 \
          --lease-ms 500 -- samples/orders/step.sh "${step#* }" &
      done
      wait
    done
  ) >"$scratch/orders.log" 2>&1
  for _ in $(seq 60); do
    for step in "payments parcels" "parcels shipments" "shipments delivered"; do
      "$scratch/bin/raftqueue" work "${step% *}" --drain --concurrency 8 -- samples/orders/step.sh "${step#* }" \
        >"$scratch/orders.log" 2>&1
    done
    output_contains '"ready":200,' curl -fsS "$node/v1/queues/delivered" && break
  done
  for queue in parcels shipments delivered; do
    output_contains '"enqueuedTotal":200,' curl -fsS "$node/v1/queues/$queue" || return 1
  done
  [ "$(curl -fsS "$node/v1/jobs?queue=delivered&limit=1000&fields=payload" | grep -o '"payload":[0-9]*' |
    sort -u | wc -l)" -eq 200 ]
}
check "orders complete three steps although workers are killed" orders_arrive

check "the status URL ends in the result, which another worker computed" search_is_finished
check "an idle worker pulls reminders ahead, and each is rescheduled for its time on the next day" reminders_are_pulled_ahead
check "a producer waits while its queue is full" producer_waits
check "each booking is posted once and in order, although it is sent twice or fails" bookings_are_posted
check "three instances share a schedule, while an instance and the leader are killed" schedule_survives
check "each occurrence has one job, which one instance handled" occurrences_ran_once
check "the durability benchmark prints the table of the use cases" benchmark_prints_table
check "the code in the use cases is copied from the samples" page excerpts
check "every command in the use cases was run" every_block_was_used
finish
