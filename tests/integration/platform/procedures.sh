# Sourced by run.sh, whose cluster and functions it uses. Checks "Restore one queue" and the procedures of the security guide.
security=guides/security.md

block() { # block GUIDE HEADING NUMBER: prints that fenced block of the section
  section "$1" "$2" | awk -v wanted="$3" '/^```/ { fences++; next } fences == 2 * wanted - 1'
}

mail_jobs() { # prints the jobs without the fields that differ in a copy. An enqueue replaces a past runAt with the current time.
  raftqueue jobs mail --json --limit 10000 | sed -E 's/"(id|createdAt)":"[^"]*",//g; /"scheduled"/!s/"runAt":"[^"]*",//'
}

restore_step() { runs "$(block operations/backup.md "Restore one queue" "$1" | sed "s/:8080/:$((port + 5))/")"; }

exact_payload='{"amount" : 12345678901234.5678, "to": "Zo\u00eb, Zoë", "payload": 1E2}'

has_exact_payload() { through_nginx '/v1/jobs?queue=mail&uniqueKey=k' >"$output" && grep -qF "$exact_payload" "$output"; }

has_same_jobs() { mail_jobs | diff jobs-before - >"$output"; }

enqueue_jobs_without_copies() { # a join that is ready, an external job, its dependent, and a job with stored progress
  local token input
  input="$(raftqueue enqueue inputs)" && through_nginx /v1/queues/mail/jobs --json "{\"dependsOn\":[\"$input\"]}" &&
    raftqueue work inputs --drain -- echo 1 || return 1
  through_nginx /v1/queues/mail/jobs --json '{"jobs":[{"external":true,"ref":"a"},{"dependsOn":["#a"]},{"priority":9}]}' &&
    token="$(through_nginx /v1/leases --json '{"queues":["mail"]}' | grep -o '"token":"[^"]*"')" &&
    through_nginx /v1/leases/release --json "{\"releases\":[{$token,\"resumeState\":1}]}"
}

check_queue_restore() {
  sed "s/:8080/:$((port + 5))/; s/:9090/:$((port + 6))/" "$docs/../cluster-config/examples/single-node.json" >single-node.json
  {
    seq 150 | raftqueue enqueue mail - --delay 1h &&
      raftqueue enqueue mail 12345678901234567891 --type t --tag a --group g --limit l --priority 3 --max-attempts 2 &&
      seq 3 | raftqueue enqueue mail - --group g &&
      through_nginx /v1/queues/mail/jobs --json '{"payloadBase64":"AAE=","contentType":"image/png","headers":{"a":"b"}}' &&
      through_nginx /v1/queues/mail/jobs --json "{\"payload\":$exact_payload,\"unique\":{\"key\":\"k\"}}" &&
      mail_jobs >jobs-before && enqueue_jobs_without_copies && raftqueue backup monday.rq && raftqueue queues purge mail
  } >"$output" 2>&1 || abort "a queue is backed up and purged" "$output"
  check "guide: Restore one queue, export" restore_step 1
  check "guide: Restore one queue, enqueue" restore_step 2
  check "the script lists the four jobs that it cannot copy" [ "$(grep -c '^Not copied' "$output")" = 4 ]
  check "the script reports that it cannot read expiries" grep -q expireAfterMs "$output"
  check "the script reports that it cannot read how long a key is held" grep -q '^Changed: .* unique key' "$output"
  check "a copy has the payload's exact text and the unique key" has_exact_payload
  check "the script can be repeated" restore_step 2
  check "the queue has the same jobs as before the purge" has_same_jobs
}

check_deleted_payload() {
  runs "raftqueue enqueue private --text erase-me; raftqueue backup earlier.rq; raftqueue queues purge private
    raftqueue backup later.rq; raftqueue restore later.rq --config single-node.json --RaftQueue:DataDirectory=clean" ||
    abort "a job is deleted between two backups" "$output"
  check "a deleted payload remains in the log" grep -rq erase-me data1/wal
  check "only the earlier backup has it, not the later one or its restore" \
    [ "$(grep -rl erase-me earlier.rq later.rq clean)" = earlier.rq ]
}

check_client_certificates() {
  local nginx_url="https://queue.example.org:$((port + 7))"
  local certificate=(--cert clients/node1/node.crt --key clients/node1/node.key)
  runs "raftqueue init app.example.org --dir clients; cp clients/ca/ca.crt nginx/client-ca.crt" || abort "a CA is created"
  fenced "$security" "Client certificates" | sed 's#/etc/nginx/##' >nginx/verify.conf
  sed "s/:$((port + 2)) ssl;/:$((port + 7)) ssl; include verify.conf;/; s/nginx.pid/mutual.pid/" nginx/nginx.conf \
    >nginx/mutual.conf
  start nginx debian/usr/sbin/nginx -p "$scratch/nginx" -c mutual.conf -e stderr
  check "nginx rejects a client without a certificate" await 30 fails_with 'error: 400' through_nginx /v1/queues
  check "nginx rejects a certificate from another CA" \
    fails_with 'error: 400' through_nginx /v1/queues --cert cluster/node1/node.crt --key cluster/node1/node.key
  check "nginx accepts a certificate and a token" through_nginx /v1/queues "${certificate[@]}" -o "$output"
  RAFTQUEUE_TOKEN_FILE=/dev/null check "a certificate does not replace the token" \
    fails_with 'error: 401' through_nginx /v1/queues "${certificate[@]}"
}

restart_nodes() { # restarts the nodes in turn, and enqueues a job while each is down
  local id
  for id in 1 2 3; do
    stop_process "${node_pids[id]}"
    runs "raftqueue enqueue rotation $id" && start_node "$id" &&
      await 60 runs "raftqueue health https://127.0.0.$id:$port" || return 1
  done
}

check_ca_change() {
  local step
  cp "$RAFTQUEUE_CA" old-ca.crt
  for step in 1 2 3; do
    check "guide: change the CA, step $step" runs "$(block "$security" "Change the certificate authority" "$step")"
    check "the cluster accepts jobs while its nodes restart" restart_nodes
  done
  check "the old CA no longer verifies a node" fails_with certificate request 127.0.0.1 old-ca.crt "https://127.0.0.1:$port"
  check "a node's CA file no longer verifies an old certificate" \
    fails_with 'verification failed' openssl verify -CAfile cluster/node1/ca.crt old-ca.crt
  check "the new certificates keep the load balancer's name" nodes_have_shared_name
}
