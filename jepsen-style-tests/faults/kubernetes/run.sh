#!/usr/bin/env bash
# Runs the commands in the ```sh blocks of docs/operations/kubernetes.md, unchanged, against a real Kubernetes with one kubelet.
# While a client enqueues jobs through the service, a pod is deleted, and the cluster is updated while another pod is down. A
# majority of the nodes must run at all times, and every confirmed job must exist at the end. Without --short, the suite also runs
# the rest of the guide and broken updates, and it shows that Kubernetes's own rolling update fails the check of the majority.
#
# Usage: run.sh [--short]. Needs root, micromamba, and the Debian packages containerd, runc, containernetworking-plugins,
# iproute2, iptables, procps, curl, openssl, jq and python3. Set RAFTQUEUE_KUBERNETES_PREFIX to a directory to keep micromamba's
# installation between runs. The cluster lives in namespaces and cgroups that are removed at the end. It has been run only on a
# host with cgroup v1. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
case "$*" in "" | --short) form="${1:-full}" ;; *) echo "usage: run.sh [--short]" >&2 && exit 2 ;; esac
. tests/scripts/suite.sh
. tests/scripts/prometheus.sh
. jepsen-style-tests/faults/kubernetes/cluster.sh
. jepsen-style-tests/faults/kubernetes/steps.sh
. jepsen-style-tests/faults/kubernetes/full.sh
. jepsen-style-tests/faults/kubernetes/integrations.sh
version="$(sed -n 's/^appVersion: //p' cluster-config/helm/raftqueue/Chart.yaml)"

trap 'interrupted 129' HUP # the cluster has its own session, so it would outlive a closed terminal

clean_up() {
  touch "$scratch/work/stop"
  remove_cluster
  wait
}

on_failure() {
  { tail -30 "$scratch/output"; [ -z "$init_pid" ] || kube get pods; } 2>&1 | sed 's/^/        /'
}

rejects_values() { # rejects_values VALUE MESSAGE
  session "! helm template raftqueue \$chart --values raftqueue-values.yaml --set $1" && output_has "$2"
}

limits_state() { # limits_state VALUES MIB
  session "helm template raftqueue \$chart --values raftqueue-values.yaml --set $1 | grep -A 1 __MaxStateMiB" &&
    output_has "value: \"$2\""
}

replaces_deleted_leader() {
  session 'kubectl delete pod "raftqueue-$(raftqueue cluster --json | jq ".shards[0].leader")"' && await_cluster
}

# The update must replace the stopped pod, and it must stop no other pod until that one is back.
update_waits_for_pod_1() {
  local before
  before="$(pod_ids 2 3)" && take_down 1 || return 1
  start_update follow "Change a setting"
  await_update "waiting for raftqueue-1 to become ready" && [ "$(pod_ids 2 3)" = "$before" ]
}

budget_refuses_eviction() {
  session '! kubectl create --raw /api/v1/namespaces/raftqueue/pods/raftqueue-2/eviction --filename - \
    <<<"{ \"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": { \"name\": \"raftqueue-2\" } }"' &&
    output_has "disruption budget"
}

update_finishes() {
  bring_back 1 && finish_update &&
    session 'kubectl get pods --output json |
      jq -e "[.items[].spec.containers[0].env[] | select(.name == \"RaftQueue__MaxQueues\").value] == [range(3) | \"20000\"]"'
}

mkdir -p "$scratch/work"
touch "$scratch/output"
echo "tag=$version-next" >"$scratch/session"
[ "$(id -u)" -eq 0 ] || abort "this suite needs root to create namespaces"
commands=(containerd ctr runc /usr/lib/cni/bridge ip iptables pgrep curl openssl jq /usr/bin/python3)
[ -x "$tools/bin/kubelet" ] || commands+=(micromamba)
for command in "${commands[@]}"; do
  command -v "$command" >/dev/null || abort "this suite needs the command $command; its header lists what to install"
done
[ "$form" = --short ] || require_prometheus
install_tools >"$scratch/install.log" 2>&1 || abort "micromamba installs Kubernetes and Helm" "$scratch/install.log"
[ "$form" = --short ] || install_rclone >"$scratch/install.log" 2>&1 || abort "micromamba installs rclone" "$scratch/install.log"
publish "$scratch/out"
[ ! -e "$scratch/out/raftqueue.dll" ] || abort "this suite needs a native executable, because its image has no .NET runtime"
build_images "$scratch/out/raftqueue" "registry.example.org/raftqueue:$version" || abort "the images are built"
create_cluster || abort "Kubernetes starts" "$scratch/boot.log"
cp -r cluster-config "$scratch/work"
for id in 1 2 3; do create_volume "$id" "data-raftqueue-$id" >/dev/null || abort "volume $id is created"; done

step "2. Create a namespace and the secrets"
step "3. Create a certificate"
step "4. Choose the values"
# The only machine must hold up to five pods.
echo 'antiAffinity: { required: false }
resources: { requests: { cpu: 50m, memory: 128Mi } }' >>"$scratch/work/raftqueue-values.yaml"
step "5. Install the chart"
step "6. Run a job" '1 +voter.* yes' '2 +voter.* yes' '3 +voter.* yes' succeeded
check "Helm rejects a misspelled value" rejects_values persistence.sise=1Gi sise
check "Helm rejects a setting that the chart controls" rejects_values settings.NodeId=1 "set by the chart"
check "the state of all shards fits the volume" limits_state persistence.size=2.5Gi,settings.Shards=4 128
check "a large volume gets the largest state" limits_state persistence.size=1T 61440
check "an explicit MaxStateMiB applies" limits_state settings.MaxStateMiB=500 500
check "Helm rejects a volume without space for jobs" rejects_values persistence.size=1Gi "too small"

start_load
require "the client enqueues jobs" load_continues
require "the leader's pod is deleted and returns" replaces_deleted_leader
require "an update waits while pod 1 is down" update_waits_for_pod_1
check "the disruption budget refuses to evict a second pod" budget_refuses_eviction
check "the client enqueues jobs without pod 1" load_continues
require "the update finishes when pod 1 is back" update_finishes
[ "$form" = --short ] || change_under_load
check "the client still enqueues jobs" load_continues
stop_load
check "at least two of three nodes ran at all times" kept_running 2
check "the cluster has exactly the $(wc -l <"$scratch/work/confirmed") confirmed jobs" has_confirmed_jobs
[ "$form" != --short ] || finish
use_integrations
check "a single node is updated and grows to three" single_node_is_updated_and_grows
recover_from_outages
finish
