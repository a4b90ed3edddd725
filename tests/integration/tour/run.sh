#!/usr/bin/env bash
# End-to-end test on real input. Enqueues a job for every regular file under a directory (by default the .NET SDK, a few thousand
# files), and three workers run sha256sum on them. Meanwhile the leader is killed twice with kill -9, and then all nodes together.
# Afterwards, every file must have exactly one succeeded job with the right checksum, and the queue must be empty.
# Usage: run.sh [DIRECTORY [MAX-FILES]]. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
input="${1:-$(dirname "$(readlink -f "$(command -v dotnet)")")/sdk}"
max_files="${2:-3000}"
workers=()

clean_up() {
  for worker in "${workers[@]}"; do stop_process "$worker"; done
  stop_dev
}

rq="$scratch/bin/raftqueue"

leader() { "$rq" cluster --json | grep -o '"leader":[0-9]*' | head -1 | cut -d: -f2; }

count() { # count STATE
  local number
  number="$("$rq" queues --json | grep '"name":"files"' | grep -o "\"$1\":[0-9]*" | head -1 | cut -d: -f2)"
  echo "${number:-0}"
}

has_succeeded() { [ "$(count succeeded)" -ge "$1" ]; }

until_succeeded() { await "$2" has_succeeded "$1"; } # until_succeeded NUMBER SECONDS

kill_leader() {
  local node
  node="$(leader)"
  [ -n "$node" ] && echo "        kill -9 of node $node" && kill -9 "$(process_of "$node")"
}

kill_all() {
  echo "        kill -9 of all nodes"
  kill -9 "$(process_of 1)" "$(process_of 2)" "$(process_of 3)"
}

is_intact() { "$rq" check "$scratch/data/node$1" >"$scratch/check$1.log" 2>&1 || { cat "$scratch/check$1.log"; return 1; }; }

one_job_per_file() { # every file has exactly one job, which succeeded with the output of sha256sum as its result
  local file="$scratch/ids" wrong=0
  [ "$(sort -u "$file" | wc -l)" -eq "$total" ] ||
    { echo "        the number of distinct ids differs from the number of files"; return 1; }
  "$rq" job - --json <"$file" >"$scratch/jobs" || return 1
  wrong="$(grep -vc '"state":"succeeded"' "$scratch/jobs")"
  [ "$wrong" -eq 0 ] || { echo "        $wrong jobs have not succeeded"; return 1; }
  # A result is a JSON string, so the quotes and the escaped newline are removed before the comparison.
  grep -o '"result":"[^"]*"' "$scratch/jobs" | sed 's/^"result":"//; s/\\n"$//' | sort >"$scratch/results"
  xargs -d '\n' sha256sum <"$scratch/files" | sort >"$scratch/expected"
  cmp "$scratch/results" "$scratch/expected"
}

publish "$scratch/bin"
# File names that JSON or sha256sum would escape are skipped.
find "$input" -type f ! -name '*[\\"]*' 2>/dev/null | sort | awk -v max_files="$max_files" 'NR <= max_files' >"$scratch/files"
total="$(wc -l <"$scratch/files")"
[ "$total" -ge 100 ] || abort "$input holds only $total files"
echo "== $total files under $input"

start_dev "$scratch/data" --restart
export RAFTQUEUE_SERVER="http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))"

enqueue() {
  "$rq" enqueue files - --text --json <"$scratch/files" 2>"$scratch/enqueue.log" |
    grep -o '"id":"[^"]*"' | cut -d'"' -f4 >"$scratch/ids"
}
check "a job for every file is enqueued" enqueue
check "every job has an id" test "$(wc -l <"$scratch/ids")" -eq "$total"
for worker in 1 2 3; do
  "$rq" work files --concurrency 2 --lease-ms 5000 --worker "worker-$worker" -- sha256sum {} >"$scratch/worker$worker.log" 2>&1 &
  workers+=($!)
done

check "the workers make progress" until_succeeded $((total / 10)) 120
check "the leader is killed" kill_leader
check "work continues after the first failover" until_succeeded $((total * 3 / 10)) 120
check "the leader is killed again" kill_leader
check "work continues after the second failover" until_succeeded $((total / 2)) 120
check "all nodes are killed" kill_all
check "work completes after the nodes restart" until_succeeded "$total" 600
for worker in "${workers[@]}"; do kill "$worker"; done
for worker in "${workers[@]}"; do check "a worker stops on SIGTERM" wait "$worker"; done
workers=()
check "each file has one succeeded job with the right checksum" one_job_per_file
check "no more jobs than files succeeded" test "$(count succeeded)" -eq "$total"
check "no job is ready" test "$(count ready)" -eq 0
check "no job is leased" test "$(count leased)" -eq 0
check "no job is scheduled" test "$(count scheduled)" -eq 0
check "no job is dead" test "$(count dead)" -eq 0
check "the nodes stop on SIGTERM" stop_dev
for node in 1 2 3; do check "node $node's directory is intact" is_intact "$node"; done
finish
