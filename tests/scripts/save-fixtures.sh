#!/usr/bin/env bash
# Saves a small data directory as NAME.tar.br, its backup as NAME.rq.br, and two of its job ids as NAME.ids, for
# EarlierDirectoryTests. Run it for every release, and whenever a format changes.
#
# Usage: save-fixtures.sh NAME. Needs curl and node.
fixture="$(realpath "${1:?usage: save-fixtures.sh NAME}")"
cd "$(dirname "$0")/../.." || exit 1
source tests/scripts/suite.sh
port="${PORT:-18451}"
url="http://127.0.0.1:$port"
publish "$scratch/bin"
raftqueue() { "$scratch/bin/raftqueue" "$@" --server "$url"; }
send() { curl -fsS -X "$1" "$url/v1/$2" -H 'Content-Type: application/json' -d "$3"; } # send METHOD PATH BODY
enqueue() { send POST "queues/$1/jobs" "$2" | grep -o '"id":"[^"]*"' | head -1 | cut -d'"' -f4; } # enqueue QUEUE JOB
finish_one() { # finish_one QUEUE: leases and acks a job
  send POST leases/ack "{\"acks\":[{$(send POST leases "{\"queues\":[\"$1\"]}" | grep -o '"token":"[^"]*"')}]}" >/dev/null
}

fill() {
  local century=3153600000000
  enqueue kept '{"payload":{"n":1}}' >"$fixture.ids" &&
    send PUT limits/api '{"concurrency":2}' >/dev/null &&
    send PUT schedules/yearly '{"cron":"0 0 1 1 *","queue":"fired","job":{"payload":1}}' >/dev/null &&
    enqueue kept "{\"jobs\":[{\"delayMs\":$century},{\"group\":\"g\"},{\"group\":\"g\"},{\"limits\":[\"api\"]}]}" >/dev/null &&
    enqueue other '{"jobs":[{},{},{"state":"dead","error":"failed"}]}' >/dev/null &&
    finish_one other &&
    send POST leases '{"queues":["other"]}' >/dev/null &&
    raftqueue backup "$scratch/backup" >/dev/null && # takes a checkpoint
    enqueue kept '{"unique":{"key":"one"}}' >>"$fixture.ids" &&
    enqueue late '{"jobs":[{},{"state":"dead","error":"failed"}]}' >/dev/null &&
    finish_one late
}

"$scratch/bin/raftqueue" serve --RaftQueue:{ClusterId=earlier,NodeId=1,"DataDirectory=$scratch/data"} \
  --RaftQueue:{,Members:0:}{"Http=$url","Peer=127.0.0.1:$((port + 1))"} --RaftQueue:Members:0:Id=1 >"$scratch/node.log" 2>&1 &
node_pid=$!
clean_up() { kill -9 "$node_pid" 2>/dev/null && wait "$node_pid" 2>/dev/null; }
await 60 "$scratch/bin/raftqueue" health "$url" >/dev/null 2>&1 || abort "the node starts" "$scratch/node.log"
check "the node stores the jobs" fill
clean_up
# Parameter 1 is the quality; the default takes minutes.
compress='process.stdin.pipe(require("zlib").createBrotliCompress({ params: { 1: 5 } })).pipe(process.stdout)'
tar -c --owner=0 --group=0 --numeric-owner --exclude="*.spare" -C "$scratch/data" . | node -e "$compress" >"$fixture.tar.br" ||
  abort "the archive is written"
node -e "$compress" <"$scratch/backup" >"$fixture.rq.br" || abort "the backup is written"
finish
