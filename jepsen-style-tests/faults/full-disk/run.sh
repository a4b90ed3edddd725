#!/usr/bin/env bash
# Runs three real nodes on one small filesystem and fills it. The nodes must reject new work, let leased jobs finish, resume when
# space is available again, and lose no confirmed job. Then volumes.py fills ext4, XFS and btrfs images under a single node.
# Needs root, loop devices, e2fsprogs, xfsprogs and btrfs-progs. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
disk="$scratch/disk"
export RAFTQUEUE_TOKEN=0123456789abcdef

curl() { command curl -H "Authorization: Bearer $RAFTQUEUE_TOKEN" "$@"; }

clean_up() {
  stop_dev
  ! mountpoint -q "$disk" || umount "$disk"
}

# post PATH BODY [PORT-OFFSET]: prints the status code, and saves the body in $scratch/reply and the headers in $scratch/head.
post() {
  curl -sS -m 30 -D "$scratch/head" -o "$scratch/reply" -w '%{http_code}' -H 'Content-Type: application/json' --data-binary "$2" \
    "http://127.0.0.1:$((port + ${3:-0}))$1" 2>"$scratch/curl.err" || echo 000
}

has_code() { grep -q "\"code\":\"$1\"" "$scratch/reply"; }

count() { # count STATE
  curl -sf -m 10 "http://127.0.0.1:$port/v1/queues/full" | grep -o "\"$1\":[0-9]*" | head -1 | cut -d: -f2
}

all_ready() {
  local node
  for node in 0 1 2; do curl -sf -m 2 "http://127.0.0.1:$((port + node))/healthz/ready" >/dev/null || return 1; done
}

# The default limit on the state would reject jobs before the disk is full.
start_nodes() {
  RaftQueue__MaxStateMiB=32768 "$scratch/bin/raftqueue" dev --port "$port" --peer-port "$((port + 10))" --data "$disk" \
    --token "$RAFTQUEUE_TOKEN" >>"$scratch/dev.log" 2>&1 &
  dev_pid=$!
  await 60 all_ready
}

publish "$scratch/bin"
mkdir "$disk" && mount -t tmpfs -o size=900m tmpfs "$disk" || abort "a tmpfs is mounted"
start_nodes || abort "the nodes become ready" "$scratch/dev.log"

# Twelve small jobs with long leases, which will be finished while the disk is full.
jobs="$(for i in $(seq 1 12); do printf '%s{"payload":%d}' "$([ "$i" -eq 1 ] || echo ,)" "$i"; done)"
post /v1/queues/full/jobs "{\"jobs\":[$jobs]}" >/dev/null
post /v1/leases '{"queues":["full"],"maxJobs":12,"leaseMs":3600000}' >/dev/null
mapfile -t tokens < <(grep -o '"token":"[^"]*"' "$scratch/reply" | cut -d'"' -f4)
check "twelve jobs are leased" [ "${#tokens[@]}" -eq 12 ]

{ printf '{"payload":"'; head -c 900000 /dev/zero | tr '\0' x; printf '"}'; } >"$scratch/big"
confirmed=0
rejected=0
for i in $(seq 1 600); do
  status="$(post /v1/queues/full/jobs "@$scratch/big" $((i % 3)))"
  if [ "$status" = 201 ]; then confirmed=$((confirmed + 1)); continue; fi
  if [ "$status" = 503 ] && has_code overloaded; then rejected=$((rejected + 1)); fi
  [ "$status" != 503 ] || [ "$rejected" -ge 5 ] && break
done
check "enqueues are confirmed while there is space ($confirmed)" [ "$confirmed" -gt 20 ]
check "enqueues fail with 503 overloaded on the full disk ($rejected)" [ "$rejected" -ge 5 ]
check "the response has a Retry-After header" grep -qi '^retry-after: [0-9]' "$scratch/head"
check "every node is still running" await 10 all_ready

finished=0
for token in "${tokens[@]:0:10}"; do
  [ "$(post /v1/leases/ack "{\"acks\":[{\"token\":\"$token\",\"result\":1}]}" $((finished % 3)))" = 200 ] &&
    grep -q '"status":"ok"' "$scratch/reply" && finished=$((finished + 1))
done
check "acks are accepted while the disk is full ($finished of 10)" [ "$finished" -eq 10 ]
check "a nack is accepted" [ "$(post /v1/leases/nack "{\"nacks\":[{\"token\":\"${tokens[10]}\",\"dead\":true}]}")" = 200 ]
check "an extend is accepted" \
  [ "$(post /v1/leases/extend "{\"extends\":[{\"token\":\"${tokens[11]}\",\"leaseMs\":3600000}]}")" = 200 ]
check "the finished jobs are counted" [ "$(count succeeded)" = 10 ]

remedy() { "$scratch/bin/raftqueue" "$@" --server "http://127.0.0.1:$port" >"$scratch/reply"; }
check "the queue can be capped" remedy queues set full --max-jobs 100000
check "the queue can be paused" remedy queues pause full
check "the queue can be resumed" remedy queues resume full
check "a token can be created" remedy tokens create responder --role operate --queue full
check "a job can be leased" [ "$(post /v1/leases '{"queues":["full"]}')" = 200 ]
token="$(grep -o '"token":"[^"]*"' "$scratch/reply" | cut -d'"' -f4)"
post /v1/leases/release "{\"releases\":[{\"token\":\"$token\"}]}" >/dev/null
check "the job can be released" grep -q '"status":"ok"' "$scratch/reply"

check "all nodes shut down cleanly on the full disk" stop_dev
dd if=/dev/zero of="$disk/filler" bs=4k 2>/dev/null
no_free_block() { [ "$(df --output=avail -B1 "$disk" | tail -1)" -eq 0 ]; }
check "no block is free" no_free_block
check "the nodes start without a free block" start_nodes
check "the last ack is accepted" [ "$(post /v1/leases/ack "{\"acks\":[{\"token\":\"${tokens[11]}\"}]}" 1)" = 200 ]
check "the last acked job is counted" [ "$(count succeeded)" = 11 ]
check "new work is still rejected" [ "$(post /v1/queues/full/jobs '{"payload":1}')" = 503 ]

mount -o remount,size=3g "$disk"
works_again() { [ "$(post /v1/queues/full/jobs '{"payload":"room"}')" = 201 ]; }
check "enqueues resume automatically when space is available" await 30 works_again
check "all nodes shut down cleanly" stop_dev
for node in 1 2 3; do
  check "the directory of node $node is intact" "$scratch/bin/raftqueue" check "$disk/node$node" >/dev/null 2>&1
done
start_nodes || abort "the nodes become ready again" "$scratch/dev.log"
stored() { [ "$(count ready)" = "$((confirmed + 1))" ]; }
check "after a restart every confirmed job is present ($((confirmed + 1)), found $(count ready))" await 10 stored
check "the succeeded jobs are still succeeded" [ "$(count succeeded)" = 11 ]
check "the dead job is still dead" [ "$(count dead)" = 1 ]
clean_up
check "the scenarios of volumes.py pass" \
  unshare --mount python3 jepsen-style-tests/faults/full-disk/volumes.py "$scratch/bin/raftqueue"
finish
