#!/usr/bin/env bash
# Tests cluster-config/prometheus and cluster-config/grafana: first the alert rules with promtool, and then the scrape
# configuration, the rules, and the queries of the dashboard and the KEDA guide with a real Prometheus and three nodes that use
# TLS and tokens.
#
# Usage: run.sh. Needs curl, openssl and python3. Uses prometheus and promtool from the PATH, or from Debian's packages.
# Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/prometheus.sh
here=tests/integration/prometheus
prometheus_url="http://127.0.0.1:$port" # node N listens on port + N and port + 10 + N
declare -A pids=()

kill_process() { # kill_process NAME
  kill -9 "${pids[$1]}" 2>/dev/null
  wait "${pids[$1]}" 2>/dev/null
  unset "pids[$1]"
}

clean_up() {
  local name
  for name in "${!pids[@]}"; do kill_process "$name"; done
}

on_failure() { sed 's/^/        /' "$scratch/output" | head -40; }

quietly() { "$@" >"$scratch/output" 2>&1; }

holds() { quietly python3 "$here/checks.py" "$prometheus_url" "$@"; } # holds CHECK [ARGUMENT…]

eventually() { await 120 holds "$@"; } # eventually CHECK [ARGUMENT…]

firing() { echo "ALERTS{alertname=\"RaftQueue$1\", alertstate=\"firing\", raftqueue_cluster=\"production\"}"; } # firing ALERT

cluster_shows() { quietly raftqueue cluster && grep -qE "$1" "$scratch/output"; } # cluster_shows PATTERN

create_certificates() {
  local request=(env -C "$scratch" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
  "${request[@]}" -days 365 -subj /CN=authority -keyout ca.key -out ca.crt &&
    "${request[@]}" -days 7 -subj /CN=node -CA ca.crt -CAkey ca.key -keyout node.key -out node.crt \
      -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE
}

member() { # member NODE
  echo "{ \"Id\": $1, \"Peer\": \"127.0.0.1:$((port + 10 + $1))\", \"Http\": \"https://127.0.0.1:$((port + $1))\" }"
}

start_node() { # start_node NODE
  cat >"$scratch/node$1.json" <<JSON
{
  "Kestrel": { "Certificates": { "Default": { "Path": "$scratch/node.crt", "KeyPath": "$scratch/node.key" } } },
  "RaftQueue": {
    "ClusterId": "monitored", "NodeId": $1, "DataDirectory": "$scratch/data$1", "AdminToken": "$RAFTQUEUE_TOKEN",
    "Http": "https://127.0.0.1:$((port + $1))", "Peer": "127.0.0.1:$((port + 10 + $1))", "ElectionTimeoutMs": 2000,
    "MaxQueues": 4,
    "PeerTls": { "Certificate": "$scratch/node.crt", "Key": "$scratch/node.key", "CertificateAuthority": "$scratch/ca.crt" },
    "Members": [$(member 1), $(member 2), $(member 3)]
  }
}
JSON
  raftqueue serve --config "$scratch/node$1.json" >>"$scratch/node$1.log" 2>&1 &
  pids[node$1]=$!
}

# Runs the example configuration and the rules, changing only the addresses, the waiting times and the age thresholds.
start_prometheus() {
  local targets="\"127.0.0.1:$((port + 1))\", \"127.0.0.1:$((port + 2))\", \"127.0.0.1:$((port + 3))\""
  sed -E -e "s/(targets:).*/\1 [$targets]/" -e 's/(scrape_interval:).*/\1 2s/' \
    -e 's/(evaluation_interval:).*/\1 500ms/' cluster-config/prometheus/prometheus.yml >"$scratch/prometheus.yml"
  sed -E -e 's/^( *for:).*/\1 1s/' -e 's/> [0-9]+ \* 60$/> 1/' cluster-config/prometheus/alerts.yml >"$scratch/alerts.yml"
  prometheus --config.file="$scratch/prometheus.yml" --storage.tsdb.path="$scratch/tsdb" \
    --web.listen-address="127.0.0.1:$port" >"$scratch/prometheus.log" 2>&1 &
  pids[prometheus]=$!
}

create_token() { raftqueue tokens create prometheus --role metrics >"$scratch/raftqueue.token"; }

# Leaves a full queue whose jobs keep waiting, a dead job, a schedule that is blocked by its first job, as many queues as
# MaxQueues allows, a full quota, and a backup.
create_data() {
  raftqueue enqueue waiting '{}' &&
    printf '1\n2\n' | raftqueue enqueue ordered - --group ada &&
    raftqueue queues set waiting --max-jobs 2 &&
    raftqueue schedules set blocked --every 1s --overlap skip --queue waiting &&
    post /v1/queues/failing/jobs '{"state":"dead","error":"invalid"}' &&
    raftqueue schedules set steady --every 1s --queue steady &&
    raftqueue quotas set 'wait*' --max-queues 1 --max-bytes 1GiB &&
    raftqueue backup "$scratch/backup.rq"
}

# Leaves two ready jobs and a leased one, which need workers, and a scheduled one and a dead one, which do not.
create_mail() {
  printf '1\n2\n3\n' | raftqueue enqueue mail - && raftqueue enqueue mail 4 --delay 1d &&
    post /v1/queues/mail/jobs '{"state":"dead","error":"invalid"}' && post /v1/leases '{"queues":["mail"],"leaseMs":3600000}'
}

post() { # post PATH BODY
  curl -fsS --retry 10 --noproxy '*' --cacert "$RAFTQUEUE_CA" -H "Authorization: Bearer $RAFTQUEUE_TOKEN" \
    --json "$2" "https://127.0.0.1:$((port + 1))$1"
}

export PATH="$scratch/bin:$PATH"
require_prometheus
prometheus --version 2>&1 | head -1

publish "$scratch/bin"
quietly create_certificates || abort "the certificates are created" "$scratch/output"
RAFTQUEUE_TOKEN="$(openssl rand -hex 32)"
export RAFTQUEUE_TOKEN RAFTQUEUE_CA="$scratch/ca.crt" RAFTQUEUE_SERVER="https://127.0.0.1:$((port + 1))"
for node in 1 2 3; do start_node "$node"; done

for file in "$here"/*.test.yml; do check "promtool test rules $file" quietly promtool test rules "$file"; done

for node in 1 2 3; do
  await 120 quietly raftqueue health "https://127.0.0.1:$((port + node))" || abort "node $node starts" "$scratch/node$node.log"
done
quietly create_token || abort "a read token is created" "$scratch/output"
start_prometheus

keda="$(sed -n '/^ *query: |$/,/^```$/p' docs/operations/keda.md | sed '1d;$d')"
on_all_nodes='and on () count(raftqueue_queue_jobs{queue="mail", state="leased"} == 1) == 3'
quietly create_mail || abort "jobs are created" "$scratch/output"
check "KEDA's query counts each ready or leased job once" \
  eventually returns "($keda) == 3 and on () count($keda) == 1 $on_all_nodes"
quietly raftqueue queues delete mail --force || abort "the queue is deleted" "$scratch/output"
check "KEDA's query returns 0 for a queue that has disappeared" \
  eventually returns "($keda) == 0 unless on () raftqueue_queue_jobs{queue=\"mail\"}"

quietly create_data || abort "jobs, schedules and a backup are created" "$scratch/output"
raftqueue work steady -- true >"$scratch/worker.log" 2>&1 &
pids[worker]=$!

check "the commands in the runbooks exist" holds commands "$scratch/bin/raftqueue"
eventually returns 'sum(up) == 3' || abort "Prometheus scrapes three nodes with the read token" "$scratch/prometheus.log"
check "every alert has tests" holds tested
check "every alert links to its runbook" holds runbooks
check "every metric in a rule or a dashboard query exists" eventually metrics
check "every dashboard query returns data" eventually dashboard
check "every rule is evaluated without an error" eventually evaluated
for alert in QueueDelayed GroupBlocked QueueNearlyFull DeadJobs ScheduleStopped \
  CapacityLow CapacityReached QuotaNearlyFull QuotaFull; do
  check "RaftQueue$alert fires" eventually returns "$(firing "$alert")"
done
check "every bound is in the runbook" holds bounds
check "RaftQueueCertificateExpiring fires for all six certificates" \
  eventually returns "count($(firing CertificateExpiring)) == 6"

redundant="min(raftqueue_shard_voters_reachable) == 3 and sum(up) == 3 unless on () $(firing RedundancyLost)"
check "RaftQueueRedundancyLost does not fire with three nodes" eventually returns "$redundant"
kill_process node3
check "RaftQueueRedundancyLost fires after a node is killed" eventually returns "$(firing RedundancyLost)"
check "RaftQueueNodeDown names the node" \
  eventually returns "$(firing NodeDown) and on (instance) up{instance=\"127.0.0.1:$((port + 3))\"}"
start_node 3
check "RaftQueueRedundancyLost ends after the node is restarted" eventually returns "$redundant"
check "the reconnection is counted" eventually returns 'raftqueue_peer_reconnections_total{node_id="3"} > 0'
kill -STOP "${pids[node2]}"
check "a frozen node is named" eventually returns 'raftqueue_member_problem{node_id="2", reason="silent"} == 1'
check "raftqueue cluster names it too" await 120 cluster_shows '^ +2 +voter .* silent'
kill_process node2
kill_process node3
check "KEDA's query returns nothing while no node is ready" \
  eventually returns "raftqueue_queue_jobs{queue=\"waiting\"} unless on () (${keda/mail/waiting})"
finish
