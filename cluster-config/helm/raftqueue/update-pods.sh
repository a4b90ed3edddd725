#!/usr/bin/env bash
# Replaces the outdated pods of a RaftQueue StatefulSet, one at a time. A running pod is stopped only while all other pods are
# ready and all other members are reachable voters. You can interrupt the script and run it again at any time.
# The pod of a single node is replaced at once.
#
# Usage: update-pods.sh NAMESPACE STATEFULSET. Needs kubectl and jq. Exits with 0 when all pods are up to date and all members
# vote, and with 1 after TIMEOUT_SECONDS (default 600) without progress.
set -euo pipefail
[ $# -eq 2 ] || { echo "usage: update-pods.sh NAMESPACE STATEFULSET" >&2; exit 2; }
namespace="$1"
name="$2"
timeout_seconds="${TIMEOUT_SECONDS:-600}"
progress_at=$SECONDS
has_evicted=false
last_reason=""

kube() { kubectl --namespace "$namespace" "$@"; }

# Prints "ACTION POD UID WITNESS" or "wait REASON". The witness is another pod, which can report the cluster's membership.
next_step() {
  kube get statefulsets,pods --selector app.kubernetes.io/name=raftqueue --output json |
    jq -r --arg name "$name" --argjson has_evicted "$has_evicted" '
      (.items | map({ key: "\(.kind)/\(.metadata.name)", value: . }) | from_entries) as $objects
      | ($objects["StatefulSet/\($name)"] // error("there is no RaftQueue StatefulSet named \($name)")) as $set
      | [range($set.spec.replicas; 0; -1) | "\($name)-\(.)" as $pod | $objects["Pod/\($pod)"]
          | (. != null and .metadata.deletionTimestamp == null) as $exists
          | {
              name: $pod,
              uid: .metadata.uid,
              outdated: ($exists and .metadata.labels["controller-revision-hash"] != $set.status.updateRevision),
              running: any(.status.containerStatuses[]?; .name == "raftqueue" and .state.running),
              ready: ($exists and any(.status.conditions[]?; .type == "Ready" and .status == "True"))
            }] as $pods
      | ($pods | map(select(.outdated)) | sort_by(.ready)) as $outdated
      | ($outdated | map(select(.running | not))[0]) as $stopped
      | ($pods | map(select(.name != $outdated[0].name))) as $others
      | ($others | map(select(.ready | not).name)) as $unready
      | if $set.status.observedGeneration != $set.metadata.generation then "wait the StatefulSet controller"
        elif $stopped and ($has_evicted | not) then "delete \($stopped.name)"
        elif $others == [] then "delete \($outdated[0].name)"
        elif $unready != [] then "wait \($unready | join(", ")) to become ready"
        elif $outdated != [] then "evict \($outdated[0].name) \($outdated[0].uid) \($others[0].name)"
        else "finish none none \($others[0].name)" end'
}

# Readiness is not enough: a learner can be ready, and a pod still counts as ready for a while after its machine has failed.
others_vote() { # others_vote POD WITNESS: prints the reason if it fails
  local missing
  missing="$(kube exec "$2" --container raftqueue -- /opt/raftqueue/raftqueue cluster --json | jq -er --arg id "${1##*-}" '
    [.shards[].members[] | select((.id | tostring) != $id and (.role != "voter" or (.reachable | not) or .problem))
      | "node \(.id)"]
    | unique | join(", ")')" || { echo "$2 to report the membership"; return 1; }
  [ -z "$missing" ] || { echo "$missing to become a healthy voter"; return 1; }
}

evict() { # evict POD UID: unlike a deletion, an eviction respects the disruption budget. Prints the reason if it fails.
  local error
  error="$(jq -n --arg pod "$1" --arg uid "$2" \
    '{ apiVersion: "policy/v1", kind: "Eviction", metadata: { name: $pod }, deleteOptions: { preconditions: { uid: $uid } } }' |
    kube create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" --filename - 2>&1)" ||
    { echo "the eviction of $1: $error"; return 1; }
}

while true; do
  step="$(next_step)"
  read -r action pod uid witness <<<"$step"
  reason="${step#wait }"
  case "$action" in
    delete)
      # A pod without a running node casts no vote, so replacing it is safe even without a majority. This ends with the first
      # eviction, so that a broken update cannot spread to a pod that merely restarts.
      kube delete pod "$pod" --wait=false --ignore-not-found
      progress_at=$SECONDS
      continue
      ;;
    evict)
      if reason="$(others_vote "$pod" "$witness" && evict "$pod" "$uid")"; then
        echo "evicted $pod"
        has_evicted=true
        progress_at=$SECONDS
        continue
      fi
      ;;
    finish)
      if reason="$(others_vote "$pod" "$witness")"; then
        echo "all pods are up to date"
        exit 0
      fi
      ;;
  esac
  [ "$reason" = "$last_reason" ] || echo "waiting for $reason"
  last_reason="$reason"
  if [ $((SECONDS - progress_at)) -ge "$timeout_seconds" ]; then
    echo "the update is unfinished after waiting $timeout_seconds s for $reason" >&2
    exit 1
  fi
  sleep 1
done
