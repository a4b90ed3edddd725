#!/usr/bin/env bash
# Compares the throughput with an access token and with the AdminToken. The speed of a machine drifts by more than the difference,
# so both loads run at the same time, each on its own three-node cluster, and they swap clusters after every round. Prints each
# round, then the geometric mean of the ratios. The access token is restricted to a queue pattern, so every check applies.
#
# Usage: tokens.sh [ROUNDS], by default 30. Takes about 7 seconds per round, and uses ports 26400 to 27412 on 127.0.0.1.
cd "$(dirname "$0")/../.." || exit 1
. tests/scripts/suite.sh
rounds="${1:-30}"
admin_token="$(head -c 24 /dev/urandom | base64)"
ports=(26400 26410)
declare -A cluster=() access_token=()

clean_up() { for port in "${!cluster[@]}"; do stop_process "${cluster[$port]}" && unset "cluster[$port]"; done; }

request() { curl -fsS "http://127.0.0.1:$1/v1/$2" -H "Authorization: Bearer $admin_token" --json "${@:3}"; } # PORT PATH BODY…

start() { # start PORT
  "$scratch/program/raftqueue" dev --port "$1" --data "$scratch/$1" --token "$admin_token" >"$scratch/$1.log" 2>&1 &
  cluster[$1]=$!
  await 60 grep -qs "nodes ready" "$scratch/$1.log" || abort "three nodes start" "$scratch/$1.log"
  # The load generator needs the read role to find the leader. Without retention, every round starts from the same state.
  access_token[$1]="$(request "$1" tokens '{"name":"team","roles":["read","enqueue","work"],"queues":["team-*"]}' | cut -d'"' -f4)"
  request "$1" queues/team-jobs '{"keepFinished":0}' -X PUT >/dev/null
}

cycle() { # cycle PORT TOKEN BATCH: prints jobs per second
  RAFTQUEUE_TOKEN="$2" "$scratch/program/raftqueue" bench cycle --server "http://127.0.0.1:$1" --queue team-jobs \
    --connections 16 --batch "$3" --seconds 3 --json 2>>"$scratch/bench.log" | grep -o '"jobsPerSecond":[0-9.]*' | cut -d: -f2
}

tests/scripts/publish.sh "$scratch/program" >"$scratch/build.log" 2>&1 || abort "the build succeeds" "$scratch/build.log"
for port in "${ports[@]}"; do start "$port"; done
for round in $(seq "$rounds"); do
  for batch in 1 100; do
    port="${ports[round % 2]}"
    cycle "${ports[1 - round % 2]}" "$admin_token" "$batch" >"$scratch/admin" &
    other=$!
    cycle "$port" "${access_token[$port]}" "$batch" >"$scratch/access" && wait "$other"
    [ -s "$scratch/admin" ] && [ -s "$scratch/access" ] || abort "both loads run" "$scratch/bench.log"
    echo "round $round  batch $batch  AdminToken $(<"$scratch/admin")  access token $(<"$scratch/access")" | tee -a "$scratch/rounds"
  done
done
clean_up

printf '\n| Jobs per request | Access token / AdminToken | Standard error |\n| --- | --- | --- |\n'
awk '{ ratio = log($9 / $6); sum[$4] += ratio; squares[$4] += ratio ^ 2; n[$4]++ }
  END { for (b in n) printf "| %d | %.3f | %.3f |\n", b, exp(sum[b] / n[b]), sqrt(squares[b] - sum[b] ^ 2 / n[b]) / n[b] }' \
  "$scratch/rounds" | sort
rm -rf "$scratch"
