#!/usr/bin/env bash
# Runs one Hangfire application with an embedded node and with Hangfire.PostgreSql, in turns. Twenty threads enqueue empty jobs
# while twenty workers run them. Prints each round, and fails unless the node's median is five times as high.
#
# Needs curl and postgresql.
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/databases.sh
declare -A url=([embedded]="http://127.0.0.1:$port" [postgresql]="http://127.0.0.1:$((port + 1))")
declare -A address=([embedded]="$scratch/jobs" [postgresql]="Host=127.0.0.1;Port=$((port + 2));Username=shop;Database=postgres")
applications=()

clean_up() { for pid in "${applications[@]}" $database_pid; do stop_process "$pid"; done; }

dotnet build tests/benchmarks/hangfire -c Release -v q -nologo >"$scratch/build.log" 2>&1 ||
  abort "the application builds" "$scratch/build.log"
start_database postgres $((port + 2)) || abort "PostgreSQL starts" "$scratch/postgres.log"
for storage in embedded postgresql; do
  dotnet tests/benchmarks/hangfire/bin/Release/net11.0/RaftQueue.HangfireBurst.dll "${url[$storage]}" "$storage" \
    "${address[$storage]}" server >"$scratch/$storage.log" 2>&1 &
  applications+=($!)
  await 60 curl -fs -o /dev/null "${url[$storage]}" || abort "the application starts" "$scratch/$storage.log"
done

for round in warm-up warm-up 1 2 3; do
  for storage in embedded postgresql; do
    rate="$(curl -fsS -m 300 -X POST "${url[$storage]}/throughput?seconds=4")" || abort "all jobs succeed" "$scratch/$storage.log"
    echo "round $round  $storage  $rate jobs/s"
    [ "$round" = warm-up ] || echo "$rate" >>"$scratch/$storage.rates"
  done
done
ours="$(sort -n "$scratch/embedded.rates" | sed -n 2p)"
theirs="$(sort -n "$scratch/postgresql.rates" | sed -n 2p)"
check "the embedded node ($ours jobs/s) is five times as fast as PostgreSQL ($theirs jobs/s)" [ "$ours" -ge $((5 * theirs)) ]
finish
