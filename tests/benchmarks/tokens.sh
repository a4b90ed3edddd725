#!/usr/bin/env bash
# Compares the throughput with an access token and with the AdminToken, on one three-node cluster. The two take turns, and the
# order alternates between rounds, because the speed of a machine drifts. Prints each round, then the median and the quartiles of
# the ratios. The access token has the enqueue and work roles on a queue pattern, so every check applies.
#
# Usage: tokens.sh [ROUNDS], by default 61. Takes about 6 seconds per round, and uses ports 26400 to 27402 on 127.0.0.1.
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
rounds="${1:-61}"
declare -A token=([admin]="$(head -c 24 /dev/urandom | base64)")
export RAFTQUEUE_SERVER=http://127.0.0.1:26400,http://127.0.0.1:26401,http://127.0.0.1:26402
cluster=

clean_up() { [ -z "$cluster" ] || stop_process "$cluster"; }

admin_request() { curl -fsS "http://127.0.0.1:26400/v1/$1" -H "Authorization: Bearer ${token[admin]}" --json "${@:2}"; }

cycle() { # cycle CALLER BATCH: prints jobs per second
  RAFTQUEUE_TOKEN="${token[$1]}" "$scratch/program/raftqueue" bench cycle --queue team-jobs --connections 16 --batch "$2" \
    --seconds 1 --json 2>"$scratch/bench.log" | grep -o '"jobsPerSecond":[0-9.]*' | cut -d: -f2
}

quantile() { sort -g "$scratch/ratios.$1" | sed -n "$(((rounds - 1) * $2 / 4 + 1))p"; } # quantile BATCH QUARTER

tests/scripts/publish.sh "$scratch/program" >"$scratch/build.log" 2>&1 || abort "the build succeeds" "$scratch/build.log"
"$scratch/program/raftqueue" dev --port 26400 --data "$scratch/data" --token "${token[admin]}" >"$scratch/dev.log" 2>&1 &
cluster=$!
await 60 grep -qs "nodes ready" "$scratch/dev.log" || abort "three nodes start" "$scratch/dev.log"
# The load generator needs the read role to find the leader. Without retention, every round starts from the same state.
token[access]="$(admin_request tokens '{"name":"team","roles":["read","enqueue","work"],"queues":["team-*"]}' | cut -d'"' -f4)"
admin_request queues/team-jobs '{"keepFinished":0}' -X PUT >/dev/null
cycle admin 100 >/dev/null
for round in $(seq "$rounds"); do
  for batch in 1 100; do
    declare -A rate=()
    for caller in $([ $((round % 2)) = 0 ] && echo admin access || echo access admin); do
      rate[$caller]="$(cycle "$caller" "$batch")"
      [ -n "${rate[$caller]}" ] || abort "the load runs with the $caller token" "$scratch/bench.log"
    done
    awk "BEGIN { printf \"%.3f\\n\", ${rate[access]} / ${rate[admin]} }" >>"$scratch/ratios.$batch"
    echo "round $round  batch $batch  AdminToken ${rate[admin]}  access token ${rate[access]}"
  done
done

printf '\n| Jobs per request | Access token / AdminToken | Quartiles |\n| --- | --- | --- |\n'
for batch in 1 100; do echo "| $batch | $(quantile "$batch" 2) | $(quantile "$batch" 1) to $(quantile "$batch" 3) |"; done
clean_up
cluster=
rm -rf "$scratch"
