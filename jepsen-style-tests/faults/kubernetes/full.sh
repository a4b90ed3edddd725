# The parts of run.sh that --short omits.
install='helm install raftqueue "$chart" --values raftqueue-values.yaml'
upgrade='helm upgrade raftqueue "$chart" --reset-then-reuse-values'

stops_after_one_pod() { # stops_after_one_pod VALUE: a second run of the script must not get any further
  local before
  before="$(pod_ids 1 2)" && session "$upgrade --set $1" || return 1
  session "! TIMEOUT_SECONDS=15 $update_pods" && output_has "evicted raftqueue-3" &&
    session "! TIMEOUT_SECONDS=5 $update_pods" && output_has "unfinished .* raftqueue-3" && [ "$(pod_ids 1 2)" = "$before" ]
}

# All pods are ready, so the disruption budget would allow an eviction. Node 9 does not exist and therefore stays a learner.
update_waits_for_learner() {
  local before
  before="$(pod_ids 1 2 3)" || return 1
  session 'curl -fsS --cacert raftqueue-tls/ca.crt https://raftqueue.raftqueue.svc:8443/v1/cluster/members \
      -H "Authorization: Bearer $(kubectl exec raftqueue-1 -- cat /etc/raftqueue/secrets/admin-token)" \
      --json "{ \"id\": 9, \"peer\": \"absent:9090\", \"http\": \"https://absent:8443\" }"
    for id in 1 2 3; do
      until kubectl exec "raftqueue-$id" -- /opt/raftqueue/raftqueue cluster | grep -E "9 +learner"; do sleep 1; done
    done
    kubectl rollout restart statefulset/raftqueue' || return 1
  start_update await_cluster
  await_update "waiting for node 9 to become a healthy voter" && [ "$(pod_ids 1 2 3)" = "$before" ] &&
    session 'raftqueue cluster remove 9' && finish_update
}

prometheus_scrapes() {
  blocks "Monitor the cluster" yaml >"$scratch/work/raftqueue-tls/prometheus.yml"
  echo 'global: { scrape_interval: 2s }' >>"$scratch/work/raftqueue-tls/prometheus.yml"
  session 'raftqueue tokens create prometheus --role metrics >raftqueue-tls/raftqueue.token
    prometheus --config.file raftqueue-tls/prometheus.yml --storage.tsdb.path prometheus --web.listen-address 127.0.0.1:9099 &
    trap "kill $!; wait" EXIT
    until curl -s 127.0.0.1:9099/api/v1/query --data-urlencode "query=sum(raftqueue_ready{raftqueue_cluster=\"production\"})" |
      grep -F "\"3\"]"; do sleep 1; done'
}

status_with() { # status_with TOKEN: prints the status code of a request to each node
  session "for id in 1 2 3; do
      curl -sS --cacert raftqueue-tls/ca.crt -o /dev/null -w '%{http_code} ' -H 'Authorization: Bearer $1' \
        https://raftqueue-\$id.raftqueue-nodes.raftqueue.svc.cluster.local:8443/v1/queues
    done" && cat "$output"
}

admin_token() { kube get secret raftqueue --output 'jsonpath={.data.admin-token}' | base64 --decode; }

# The kubelet updates the Secret's files in running pods, whose nodes still have the old token. An annotation makes it do so now.
client_outlives_changed_secret() {
  session 'original="$(kubectl get secret raftqueue --output json | jq -c "{ data }")"
    kubectl patch secret raftqueue --patch "{ \"stringData\": { \"admin-token\": \"a-token-that-no-node-knows\" } }"
    await_file() {
      until [ "$(kubectl exec raftqueue-1 -- cat /etc/raftqueue/secrets/admin-token | grep -c no-node-knows)" = "$1" ]; do
        kubectl annotate --overwrite pod raftqueue-1 refresh="$SECONDS-$1"; sleep 1
      done
    }
    await_file 1; raftqueue cluster
    kubectl patch secret raftqueue --patch "$original"; await_file 0'
}

rotates_admin_token() {
  local old
  old="$(admin_token)" && follow "Rotate the admin token" &&
    [ "$(status_with "$(admin_token)")" = "200 200 200 " ] && [ "$(status_with "$old")" = "401 401 401 " ]
}

rejects_fewer_replicas() {
  session '! helm upgrade raftqueue "$chart" --values raftqueue-values.yaml' && output_has "would stop voters"
}

has_three_members() {
  session 'raftqueue cluster --json | jq -e "[.shards[0].members[].id] == [1, 2, 3]"
    kubectl wait statefulset/raftqueue --for "jsonpath={.status.replicas}=3" --timeout 5m'
}

has_local_data() { [ -d "$machine/volumes/$1/data/shard-0" ]; } # has_local_data VOLUME

change_under_load() {
  local id
  step "Upgrade" "evicted raftqueue-1" "cluster version"
  require "an update to a missing image stops after one pod" stops_after_one_pod image.tag=missing
  step "Roll back"
  require "an update to an invalid setting stops after one pod" stops_after_one_pod settings.MaxQeues=1
  step "Roll back"
  require "an update to pods that run but never become ready stops after one pod" stops_after_one_pod maintenance=true
  step "Roll back" "evicted raftqueue-3"
  require "an update waits for a member that does not vote yet" update_waits_for_learner
  require "the client in a pod still works after the Secret changes" client_outlives_changed_secret
  require "guide: Rotate the admin token" rotates_admin_token
  check "Prometheus scrapes all nodes" prometheus_scrapes
  for id in 4 5; do create_volume "$id" "data-raftqueue-$id" >/dev/null; done
  check "at least two of three nodes ran so far" kept_running 2
  step "Grow to five nodes" '4 +voter.* yes' '5 +voter.* yes'
  check "at least three nodes ran while the cluster grew" kept_running 3
  require "Helm rejects an old values file with fewer replicas" rejects_fewer_replicas
  create_volume new data-raftqueue-2 >/dev/null
  step "Replace a lost volume"
  check "node 2 has its data on the new volume" has_local_data new
  step "Shrink to three nodes"
  require "the cluster has three members and three pods" has_three_members
}

restores_backup() {
  session 'raftqueue enqueue mail-load "\"after the backup\""' && follow "Restore a backup" && has_confirmed_jobs
}

restores_surviving_volume() { follow "Restore a backup" && has_confirmed_jobs; }

keeps_pods_apart() {
  session "$install --set antiAffinity.required=true"'
    until [ "$(kubectl get pods --output json | grep -c "match pod anti-affinity rules")" = 2 ]; do sleep 1; done
    helm uninstall raftqueue --cascade foreground; kubectl wait statefulset/raftqueue --for delete --timeout 5m'
}

# The first revision names a missing image, so no node runs and the script has no majority to ask.
reinstalls_without_tls() {
  session "$install --set image.tag=missing,tls.httpsSecretName=,tls.peerSecretName=,faktory=true \
      --set-json 'settings={\"Limits:PayloadBytes\":4194304}'
    for id in 1 2 3; do kubectl wait pod/raftqueue-\$id --for create --timeout 5m; done
    $upgrade --set image.tag=; $update_pods" && has_confirmed_jobs
}

faktory_greets() {
  session 'until exec 3<>/dev/tcp/raftqueue.raftqueue.svc/7419; do sleep 1; done; head -1 <&3' && output_has '^\+HI '
}

forwards_port() {
  session 'kubectl port-forward raftqueue-1 8080 &
    trap "kill $!" EXIT
    until curl -fsS http://localhost:8080/healthz/live; do sleep 1; done'
}

has_lost_majority() { [ "$(fewest_running)" = 1 ]; }

rolling_update_loses_majority() {
  take_down 2 new && : >"$scratch/work/running" && start_counting || return 1
  kube label node machine volume-3- >/dev/null # keeps pod 3 down once it is stopped
  session 'kubectl patch statefulset raftqueue --patch "{ \"spec\": { \"updateStrategy\": { \"type\": \"RollingUpdate\" } } }"
    kubectl rollout restart statefulset/raftqueue' && await 120 has_lost_majority
  stop_load
  has_lost_majority && ! kept_running 2
}

recover_from_outages() {
  step "Take a backup"
  check "the backup is intact" session '../out/raftqueue check backup.rq'
  require "guide: Restore a backup" restores_backup
  require "the restore can be repeated" restores_backup
  step "Recover from a lost majority" 'last entry at'
  require "the surviving volume has all jobs" restores_surviving_volume
  step "Uninstall"
  require "the required anti-affinity admits only one pod to a machine" keeps_pods_apart
  require "a corrected reinstallation without TLS has all jobs" reinstalls_without_tls
  check "the service leads to the Faktory port" faktory_greets
  check "for comparison, RollingUpdate loses the majority while pod 2 is down" rolling_update_loses_majority
  step "Reach a node without a majority" '2 +voter.* no'
  check "kubectl port-forward reaches a node without a majority" forwards_port
}
