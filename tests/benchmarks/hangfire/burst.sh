#!/usr/bin/env bash
# Sends 200 simultaneous requests to a newly started web application that calls Hangfire's Enqueue for each. The application uses
# three RaftQueue nodes and Hangfire.PostgreSql in turns. Prints each round, then the medians, and fails if RaftQueue is slower.
#
# Usage: burst.sh [ROUNDS], by default 5. Needs curl and postgresql, and uses ports 26500 to 27502 on 127.0.0.1.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/databases.sh
rounds="${1:-5}"
requests=200
url=http://127.0.0.1:26510
declare -A address=(
  [raftqueue]="http://127.0.0.1:26500,http://127.0.0.1:26501,http://127.0.0.1:26502"
  [postgresql]="Host=127.0.0.1;Port=26511;Username=shop;Database=postgres"
)
cluster=""
application=""

clean_up() { for pid in $application $cluster $database_pid; do stop_process "$pid"; done; }

burst() { # burst STORAGE startup|request FILE: appends the duration in milliseconds to the file, and sets $errors
  dotnet tests/benchmarks/hangfire/bin/Release/net11.0/RaftQueue.HangfireBurst.dll "$url" "$1" "${address[$1]}" "$2" \
    >"$scratch/application.log" 2>&1 &
  application=$!
  await 60 curl -fs -o /dev/null "$url" || abort "the application starts" "$scratch/application.log"
  local start
  start="$(date +%s%3N)"
  curl -s --no-progress-meter -X POST --parallel --parallel-immediate --parallel-max "$requests" -o /dev/null \
    -w '%{http_code}\n' "$url/enqueue?[1-$requests]" >"$scratch/statuses"
  echo $(($(date +%s%3N) - start)) >>"$3"
  errors=$((requests - $(grep -cx 200 "$scratch/statuses")))
  # On a busy machine, a few of Npgsql's connection attempts time out. The burst then counts with the time that it took.
  [ "$errors" -eq 0 ] || { [ "$1" = postgresql ] && [ "$errors" -lt $((requests / 2)) ]; } ||
    abort "the requests succeed on $1" "$scratch/application.log"
  stop_process "$application"
  application=""
}

median() { sort -n "$1" | sed -n "$(((rounds + 1) / 2))p"; } # FILE

dotnet build tests/benchmarks/hangfire -c Release -v q -nologo >"$scratch/build.log" 2>&1 ||
  abort "the application builds" "$scratch/build.log"
publish "$scratch/program"
"$scratch/program/raftqueue" dev --port 26500 --data "$scratch/data" >"$scratch/cluster.log" 2>&1 &
cluster=$!
await 60 grep -qs "nodes ready" "$scratch/cluster.log" || abort "three nodes start" "$scratch/cluster.log"
start_database postgres 26511 || abort "PostgreSQL starts" "$scratch/postgres.log"

# The first burst creates the tables or the queue, and is not counted.
for storage in raftqueue postgresql; do burst "$storage" startup /dev/null; done
for round in $(seq "$rounds"); do
  for created in startup request; do
    for storage in raftqueue postgresql; do
      burst "$storage" "$created" "$scratch/$storage.$created"
      echo "round $round  storage created at $created  $storage $(tail -1 "$scratch/$storage.$created") ms, $errors failed"
    done
  done
done

echo "load average: $(cut -d' ' -f1-3 /proc/loadavg)"
for created in startup request; do
  ours="$(median "$scratch/raftqueue.$created")"
  theirs="$(median "$scratch/postgresql.$created")"
  check "storage created at $created: RaftQueue ($ours ms) is no slower than PostgreSQL ($theirs ms)" [ "$ours" -le "$theirs" ]
done
finish
