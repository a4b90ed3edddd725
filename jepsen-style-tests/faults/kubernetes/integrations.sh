# The checks of the chart's optional resources and values, which --short omits. Source it after full.sh.

select_pods() { # select_pods MATCH-LABELS KUBECTL-ARGUMENT…: the labels are a JSON object
  kube get pods --selector "$(jq -r 'to_entries | map("\(.key)=\(.value)") | join(",")' <<<"$1")" "${@:2}"
}

pod_names() { select_pods "$1" --output 'jsonpath={.items[*].metadata.name}'; } # pod_names MATCH-LABELS

# The operator is not installed, so this definition only lets the API server store a PodMonitor.
define_pod_monitor() {
  kube create --filename - <<END && kube wait crd/podmonitors.monitoring.coreos.com --for condition=Established --timeout 5m
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: podmonitors.monitoring.coreos.com }
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: { kind: PodMonitor, plural: podmonitors }
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
END
} >"$output" 2>&1

secret_value() { kube get secret "$1" --output json | jq -r --arg key "$2" '.data[$key] | @base64d'; } # secret_value NAME KEY

# Translates the PodMonitor into a scrape configuration, as the operator would. Debian's Prometheus cannot discover pods, so the
# targets are listed with the label that discovery would give them.
pod_monitor_finds_nodes() {
  local spec pods name key
  spec="$(kube get podmonitor raftqueue --output json | jq .spec)" || return 1
  read -r name key < <(jq -r '.podMetricsEndpoints[0].authorization.credentials | "\(.name) \(.key)"' <<<"$spec")
  secret_value "$name" "$key" >"$scratch/work/monitor.token"
  read -r name key < <(jq -r '.podMetricsEndpoints[0].tlsConfig.ca.secret | "\(.name) \(.key)"' <<<"$spec")
  secret_value "$name" "$key" >"$scratch/work/monitor.crt"
  pods="$(select_pods "$(jq .selector.matchLabels <<<"$spec")" --output json | jq '[.items[]
    | { name: .metadata.name, address: .status.podIP, port: .spec.containers[].ports[] }]')"
  jq --argjson pods "$pods" '.podMetricsEndpoints[0] | .port as $port | {
      global: { scrape_interval: "2s" },
      scrape_configs: [{
        job_name: "pods", scheme, authorization: { credentials_file: "monitor.token" },
        tls_config: { ca_file: "monitor.crt", server_name: .tlsConfig.serverName },
        static_configs: [$pods[] | select(.port.name == $port)
          | { targets: ["\(.address):\(.port.containerPort)"], labels: { __meta_kubernetes_pod_name: .name } }],
        relabel_configs: [.relabelings[]
          | { source_labels: (.sourceLabels // []), target_label: .targetLabel, replacement: (.replacement // "$1") }]
      }] }' <<<"$spec" >"$scratch/work/monitor.yml" &&
    session 'prometheus --config.file monitor.yml --storage.tsdb.path monitor --web.listen-address 127.0.0.1:9099 &
      trap "kill $!; wait" EXIT
      until curl -s 127.0.0.1:9099/api/v1/query --data-urlencode "query=raftqueue_ready{raftqueue_cluster=\"production\"}" |
        jq -r "[.data.result[].metric.instance] | sort | join(\" \")" | grep -x "raftqueue-1 raftqueue-2 raftqueue-3"; do
        kill -0 $!; sleep 1
      done'
}

# Runs an S3 server on the machine's address in the pod network, and stores an expired and a recent backup.
prepare_storage() {
  mkdir -p "$scratch/work/s3/backups"
  session "$(guide=docs/operations/backup.md blocks "Keep encrypted backups off-site" sh | sed '/^export RCLONE_CONFIG/q' |
    sed 's#https://s3.example.org#http://10.0.0.1:9000#')"'
    rclone serve s3 s3 --addr 10.0.0.1:9000 --auth-key ACCESS_KEY,SECRET_KEY >s3.log 2>&1 &
    until rclone lsd storage:; do sleep 1; done
    rclone touch offsite:20000101T000000Z.rq --timestamp 2000-01-01T00:00:00
    rclone touch offsite:20000102T000000Z.rq'
}

stored_backups() { on_machine rclone --config rclone.conf lsf offsite: | sed -E 's/^20[1-9].*Z\.rq$/new/' | xargs; }

uploaded_backup_is_intact() {
  [ "$(stored_backups)" = "20000102T000000Z.rq new" ] &&
    session 'export RCLONE_CONFIG=rclone.conf; rclone cat "offsite:$(rclone lsf offsite: | tail -1)" | ../out/raftqueue check -'
}

failed_backup_changes_nothing() {
  session 'rclone --config rclone.conf touch offsite:20000101T000000Z.rq --timestamp 2000-01-01T00:00:00
    raftqueue tokens revoke nightly
    '"$upgrade"' --set backup.backoffLimit=0
    kubectl create job rejected-backup --from cronjob/raftqueue-backup
    kubectl wait job/rejected-backup --for condition=Failed --timeout 5m
    kubectl logs job/rejected-backup --container backup
    kubectl delete job rejected-backup --cascade=foreground' &&
    output_has unauthorized && [ "$(stored_backups)" = "20000101T000000Z.rq 20000102T000000Z.rq new" ]
}

policy_selects_pods() {
  local policy ports sources source
  policy="$(kube get networkpolicy raftqueue --output json)" || return 1
  {
    pod_names "$(jq .spec.podSelector.matchLabels <<<"$policy")" && echo
    jq -r '.spec.ingress[] | "\([.ports[].port] | @csv) \(.from | tojson)"' <<<"$policy" | while read -r ports sources; do
      printf '%s:' "$ports"
      for source in $(jq -c '.[].podSelector.matchLabels // empty' <<<"$sources"); do printf ' %s' "$(pod_names "$source")"; done
      jq -r '[.[].namespaceSelector.matchLabels // empty | " " + .[]] | add // ""' <<<"$sources"
    done
  } | sed -E 's/first-backup-\w+/backup/' | diff - <(printf '%s\n' "raftqueue-1 raftqueue-2 raftqueue-3" \
    "9090: raftqueue-1 raftqueue-2 raftqueue-3" "8443: raftqueue-1 raftqueue-2 raftqueue-3 backup mail monitoring") >"$output"
}

applies_platform_values() {
  cat >"$scratch/work/platform.yaml" <<END
podLabels: { team: platform }
serviceAccountName: queue
topologySpreadConstraints: [{ maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule }]
extraVolumes: [{ name: extra, configMap: { name: extra } }]
extraVolumeMounts: [{ name: extra, mountPath: /etc/extra }]
service: { type: LoadBalancer, annotations: { owner: platform }, loadBalancerSourceRanges: [10.0.0.0/8] }
END
  session "kubectl create serviceaccount queue; kubectl create configmap extra --from-literal file=mounted
    $upgrade --values platform.yaml; $update_pods"'
    kubectl exec raftqueue-1 -- cat /etc/extra/file | grep mounted
    kubectl get pods --selector team=platform --output json | jq -e "[.items[].spec | .serviceAccountName == \"queue\"
      and .topologySpreadConstraints[0].labelSelector.matchLabels[\"app.kubernetes.io/name\"] == \"raftqueue\"]
      == [true, true, true]"
    kubectl get service raftqueue --output json |
      jq -e "[.spec.type, .metadata.annotations.owner, .spec.loadBalancerSourceRanges[]]
        == [\"LoadBalancer\", \"platform\", \"10.0.0.0/8\"]"'
}

use_integrations() {
  require "the API server accepts PodMonitors" define_pod_monitor
  step "Use the Prometheus Operator"
  check "Prometheus finds and scrapes the nodes as the PodMonitor describes" pod_monitor_finds_nodes
  require "the storage for backups is ready" prepare_storage
  step "Schedule off-site backups"
  check "the CronJob stored an intact backup and deleted the expired one" uploaded_backup_is_intact
  check "a backup that fails uploads and deletes nothing" failed_backup_changes_nothing
  step "Restrict network access"
  check "the NetworkPolicy admits backups and clients only to the client port" policy_selects_pods
  check "Helm rejects a pod label that the chart controls" \
    rejects_values "'podLabels.app\.kubernetes\.io/name=x'" "set by the chart"
  require "the values for pods and the service take effect" applies_platform_values
}

# Uses a second release, named "single", whose pods the guide's cluster does not select.
single_node_is_updated_and_grows() {
  local id
  for id in 1 2 3; do create_volume "single-$id" "data-single-raftqueue-$id" >/dev/null || return 1; done
  session 'single() { kubectl exec single-raftqueue-1 -- /opt/raftqueue/raftqueue "$@"; }
    helm install single "$chart" --set image.repository=registry.example.org/raftqueue,secretName=raftqueue,replicas=1 \
      --set antiAffinity.required=false,resources.requests.cpu=50m,resources.requests.memory=128Mi
    bash "$chart/update-pods.sh" raftqueue single-raftqueue
    job="$(single enqueue mail 1)"
    helm upgrade single "$chart" --reset-then-reuse-values --set settings.MaxQueues=500
    bash "$chart/update-pods.sh" raftqueue single-raftqueue
    kubectl get pod single-raftqueue-1 --output yaml | grep RaftQueue__MaxQueues
    helm upgrade single "$chart" --reset-then-reuse-values --set replicas=3
    for id in 2 3; do
      host="single-raftqueue-$id.single-raftqueue-nodes.raftqueue.svc.cluster.local"
      until single health "http://$host:8080/healthz/live"; do sleep 2; done
      single cluster add "$id" --peer "$host:9090" --http "http://$host:8080"
    done
    bash "$chart/update-pods.sh" raftqueue single-raftqueue
    kubectl exec single-raftqueue-3 -- /opt/raftqueue/raftqueue job "$job"
    helm uninstall single --cascade foreground; kubectl wait statefulset/single-raftqueue --for delete --timeout 5m'
}
