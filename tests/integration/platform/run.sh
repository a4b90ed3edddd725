#!/usr/bin/env bash
# Runs the guides' instructions for the programs around a cluster, with three nodes from `raftqueue init`: nginx as a load
# balancer, encrypted off-site backups with rclone, and Python's verification of the security guide's certificates.
# Also restores one queue, and checks the procedures in docs/guides/security.md.
#
# Usage: run.sh. Needs micromamba, curl, python3 and openssl, and unpacks Debian's nginx. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
. tests/scripts/debian.sh
. tests/integration/platform/procedures.sh
docs="$PWD/docs"
# Each node serves HTTPS on $port of its own address. The next ports are for peers, nginx and S3.
nginx_url="https://queue.example.org:$((port + 2))"
output="$scratch/output"
pids=()
node_pids=()

clean_up() {
  local pid
  for pid in "${pids[@]}"; do stop_process "$pid"; done
}

on_failure() { sed 's/^/        /' "$output" | tail -20; }

start() { "${@:2}" >>"$scratch/$1.log" 2>&1 & pids+=($!); } # start NAME COMMAND…

runs() { [ -n "$1" ] && bash -euo pipefail -c "$1" >"$output" 2>&1 </dev/null; } # runs COMMANDS

fails_with() { ! "${@:2}" >"$output" 2>&1 && grep -qE -- "$1" "$output"; } # fails_with PATTERN COMMAND…

section() { # section GUIDE HEADING: prints the section's text
  awk -v heading="$2" '/^```/ { fenced = !fenced }
    !fenced && /^#+ / { title = $0; sub(/^#+ /, "", title); found = (title == heading) } found' "$docs/$1"
}

fenced() { section "$@" | awk '/^```/ { inside = !inside; next } inside'; } # fenced GUIDE HEADING

indented() { section "$@" | awk '/^```/ { inside = !inside } !inside && /^    /'; } # indented GUIDE HEADING

start_node() { # start_node ID
  start "node$1" env -C "cluster/node$1" raftqueue serve --config node.json "--RaftQueue:DataDirectory=$scratch/data$1" \
    "--RaftQueue:Http=https://127.0.0.$1:$port" "--RaftQueue:Peer=127.0.0.$1:$((port + 1))" --RaftQueue:ElectionTimeoutMs=2000
  node_pids[$1]=$!
}

start_nodes() {
  local id
  raftqueue init 127.0.0.{1,2,3} --port "$port" --peer-port $((port + 1)) >"$output" || return 1
  for id in 1 2 3; do start_node "$id"; done
  for id in 1 2 3; do await 120 runs "raftqueue health https://127.0.0.$id:$port" || return 1; done
}

start_nginx() {
  mkdir nginx && cp cluster/client/ca.crt nginx &&
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=queue.example.org \
      -keyout nginx/queue.key -out nginx/queue.crt 2>"$output" || return 1
  {
    echo "daemon off; master_process off; pid nginx.pid; events {} http { access_log off;"
    printf '%s_temp_path temporary;\n' client_body proxy fastcgi uwsgi scgi
    fenced operations/three-machines.md "Add a load balancer" |
      sed -E "s#queue([123])\.example\.org:8443#127.0.0.\1:$port#; s#listen 443#listen 127.0.0.1:$((port + 2))#; s#/etc/nginx/##"
    echo "}"
  } >nginx/nginx.conf
  start nginx debian/usr/sbin/nginx -p "$scratch/nginx" -c nginx.conf -e stderr
}

request() { # request ADDRESS CA-FILE URL [CURL-ARGUMENT…]: sends the request to ADDRESS, whichever host the URL names
  curl -fsS --noproxy '*' --connect-to "::$1:" --cacert "$2" -H "Authorization: Bearer $(cat "$RAFTQUEUE_TOKEN_FILE")" "${@:3}"
}

through_nginx() { request 127.0.0.1 nginx/queue.crt "$nginx_url$1" "${@:2}"; } # through_nginx PATH [CURL-ARGUMENT…]

nodes_have_shared_name() {
  local id
  for id in 1 2 3; do request "127.0.0.$id" "$RAFTQUEUE_CA" "https://queue.example.org:$port/v1/queues" || return 1; done
} >"$output" 2>&1

nginx_reaches_every_node() {
  [ "$(for _ in 1 2 3; do through_nginx /v1/cluster | grep -o '"nodeId":.'; done 2>"$output" | sort -u | wc -l)" -eq 3 ]
}

nginx_accepts_job() { through_nginx /v1/queues/mail/jobs --json '{"payload":"confidential"}' >"$output" 2>&1; }

stored() { rclone lsf offsite: --include "$1"; } # stored PATTERN

store_aged() { rclone touch "offsite:$1" --timestamp "$(date -u -d "$2 days ago" +%FT%T)"; } # store_aged NAME DAYS

is_encrypted() { grep -q confidential backup.rq && [ -n "$(ls s3/backups/production)" ] && ! grep -r -e confidential -e RQBK s3; }

# Runs the guide's script with a raftqueue command whose output passes through a filter and which exits with the given code.
backup_fails() { # backup_fails FILTER EXIT-CODE
  local before
  before="$(stored '*.rq')"
  printf '#!/bin/sh\n[ "$1" = backup ] || exec %s "$@"\n%s "$@" | %s\nexit %s\n' "$scratch/bin/raftqueue"{,} "$1" "$2" \
    >faulty/raftqueue
  chmod +x faulty/raftqueue
  sleep 1 # the names of backups differ by the second
  ! PATH="$scratch/faulty:$PATH" runs ./offsite-backup.sh && [ "$(stored '*.rq')" = "$before" ]
}

prunes() {
  sleep 1
  runs ./offsite-backup.sh && stored '*' >"$output" &&
    [ "$(grep -E '^200|^notes' "$output" | xargs)" = "20000103T000000Z.rq notes.rq" ]
}

restores_both_jobs() {
  raftqueue enqueue mail 2 >"$output" && sleep 1 && runs ./offsite-backup.sh && backup_fails "head -c 5000" 1 &&
    runs "$(fenced operations/backup.md "Download a backup")" &&
    runs "cd cluster/node1; raftqueue restore ../../backup.rq --config node.json --RaftQueue:DataDirectory=$scratch/restored" &&
    grep -q 'restored 2 jobs' "$output"
}

python_trusts_certificate() {
  runs "$(fenced guides/security.md "Create a certificate")" || return 1
  start openssl openssl s_server -accept "127.0.0.1:$((port + 4))" -cert node1.crt -key node1.key -www
  await 30 runs "tools/bin/python3 -c 'import socket, ssl
ssl.create_default_context(cafile=\"ca.crt\").wrap_socket(
    socket.create_connection((\"127.0.0.1\", $((port + 4)))), server_hostname=\"node1\")'"
}

publish "$scratch/bin"
cd "$scratch" || exit 1
micromamba create -y -q -p "$scratch/tools" --override-channels -c conda-forge rclone=1.73.3 python=3.13 >install.log 2>&1 ||
  abort "micromamba installs rclone and Python" install.log
unpack_package nginx >install.log 2>&1 || abort "nginx is unpacked" install.log
ln -s "$scratch/tools/bin/rclone" bin
export PATH="$scratch/bin:$PATH" RCLONE_CONFIG="$scratch/rclone.conf" NO_PROXY=127.0.0.1
export RAFTQUEUE_SERVER="https://127.0.0.1:$port,https://127.0.0.2:$port,https://127.0.0.3:$port"
export RAFTQUEUE_CA="$scratch/cluster/client/ca.crt" RAFTQUEUE_TOKEN_FILE="$scratch/cluster/client/admin-token"
start_nodes || abort "three nodes start" node1.log

start_nginx || abort "nginx starts" "$output"
check "without the shared name, nginx cannot verify the nodes" await 30 fails_with 502 through_nginx /v1/cluster
check "guide: Add a load balancer" runs "$(indented operations/three-machines.md "Add a load balancer")"
check "every node is valid for the shared name" await 60 nodes_have_shared_name
check "nginx reaches every node" await 60 nginx_reaches_every_node
check "nginx accepts a job" nginx_accepts_job

check "guide: Stream a backup" runs "$(indented operations/backup.md "Stream a backup")"
mkdir -p s3/backups faulty
start s3 rclone serve s3 s3 --addr "127.0.0.1:$((port + 3))" --auth-key ACCESS_KEY,SECRET_KEY
check "guide: Configure rclone" \
  runs "$(fenced operations/backup.md "Configure rclone" | sed "s#https://s3.example.org#http://127.0.0.1:$((port + 3))#")"
await 60 runs "rclone lsd storage:" || abort "the S3 server starts" s3.log
check "guide: Upload a backup" runs "$(fenced operations/backup.md "Upload a backup")"
check "one backup is stored, under its final name" [ "$(stored '*' | tr -d 0-9)" = TZ.rq ]
store_aged 20000101T000000Z.rq 31 && store_aged 20000102T000000Z.rq.part 2 && store_aged 20000103T000000Z.rq 29 &&
  store_aged notes.rq 31 || abort "old files are stored"
check "a backup without output neither adds nor deletes a backup" backup_fails "head -c 0" 1
check "neither does a truncated one" backup_fails "head -c 5000" 1
check "nor one that is damaged after it was verified" backup_fails "tr c d" 0
check "a successful backup deletes only the expired backups and parts" prunes
check "guide: Download a backup, which restores the newest complete one" restores_both_jobs
check "the storage sees no plain text" is_encrypted

check "Python 3.13 trusts the certificate of the security guide" python_trusts_certificate

check_queue_restore
check_deleted_payload
check_client_certificates
check_ca_change
finish
