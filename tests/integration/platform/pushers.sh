#!/usr/bin/env bash
# Renders the pushers of the Kubernetes and Compose guides, and runs their arguments and environment as local processes.
# Usage: pushers.sh. Needs micromamba, curl, jq and openssl. Ends with "N passed, N failed".
cd "$(dirname "$0")/../../.." || exit 1
. tests/scripts/suite.sh
. tests/scripts/nodes.sh
chart=cluster-config/helm/raftqueue
endpoint_pid=""
WEBHOOK_SECRET="whsec_$(openssl rand -base64 32)" RaftQueue__AdminToken="$(openssl rand -hex 32)"
export WEBHOOK_SECRET RaftQueue__AdminToken PATH="$scratch/bin:$scratch/tools/bin:$PATH" RAFTQUEUE_SERVER="http://127.0.0.1:$port"

clean_up() {
  [ -z "$endpoint_pid" ] || stop_process "$endpoint_pid"
  stop_dev
}

on_failure() { tail -n 20 "$scratch/output"; }

quietly() { "$@" >"$scratch/output" 2>&1; }

admin() { RAFTQUEUE_TOKEN="$RaftQueue__AdminToken" raftqueue "$@"; }

example() { sed -n '/^## Push jobs/,/^```$/p' "docs/operations/$1.md" | sed '1,/^```yaml$/d; $d'; } # example GUIDE

render() { # render [HELM-OPTION…]: prints a JSON object with the last resource of each kind
  example kubernetes | helm template raftqueue "$chart" --kube-version 1.34.0 --values - \
    --set image.repository=raftqueue,secretName=raftqueue,networkPolicy.enabled=true "$@" |
    python3 -c 'import json, sys, yaml; print(json.dumps({r["kind"]: r for r in yaml.safe_load_all(sys.stdin) if r}))'
}

notes_warn() { # notes_warn COUNT [HELM-OPTION…]: the notes name that many protections as off
  helm install raftqueue "$chart" --dry-run=client --set image.repository=raftqueue,secretName=raftqueue \
    "${@:2}" >"$scratch/notes" && [ "$(grep -c ' is off, so ' "$scratch/notes")" -eq "$1" ]
}

pods_satisfy() { # pods_satisfy JQ-CONDITION: "selects" tests a selector against the pusher's labels
  render --set-json 'networkPolicy.clients=[]' |
    quietly jq -e ".Deployment.spec.template.metadata.labels as \$labels | def selects: \$labels + . == \$labels; $1"
}

delivers() { # delivers RESULT: runs the container in standard input, a JSON object with args and env, for one job
  local command id
  command="$(jq -r '["env"] + [.env[] | select(.name != "RAFTQUEUE_SERVER") | "\(.name)=\(.value)"] + ["raftqueue"] + .args |
    @sh' | sed "s|/etc/raftqueue|$scratch/mount|g; s|//[a-z.]*:3000|//127.0.0.1:$((port + 10))|")" &&
    id="$(admin enqueue mail 1 --json | jq -r .id)" && quietly timeout 60 bash -c "$command --once" &&
    curl -fsS -H "Authorization: Bearer $RaftQueue__AdminToken" "$RAFTQUEUE_SERVER/v1/jobs/$id" |
    quietly jq -e --arg result "$1" '.result == $result'
}

chart_delivers() { # chart_delivers RESULT [HELM-OPTION…]
  local pod source path
  pod="$(render "${@:2}" | jq .Deployment.spec.template.spec)" && rm -rf "$scratch/mount" && mkdir "$scratch/mount" || return 1
  jq -r '.volumes[].projected.sources[].secret | .name as $name | .items[] | "\($name).\(.key) \(.path)"' <<<"$pod" |
    while read -r source path; do cp "$scratch/$source" "$scratch/mount/$path"; done
  jq '.containers[0]' <<<"$pod" | delivers "$1"
}

chart_rejects_200() {
  ! chart_delivers signed --set-json 'pushers.mail.successStatuses=[202,204]' && grep -q "failed: HTTP 200" "$scratch/output"
}

compose_delivers() {
  example docker-compose >"$scratch/app.yml" &&
    docker-compose -f docker-compose.cluster.yml -f "$scratch/app.yml" config --format json |
    jq '.services.pusher | { args: .command, env: (.environment | to_entries | map({ name: .key, value })) }' | delivers signed
}

quietly micromamba create -y -q -p "$scratch/tools" --override-channels -c conda-forge kubernetes-helm docker-compose pyyaml ||
  abort "micromamba installs Helm and Compose" "$scratch/output"
publish "$scratch/bin"
start_dev "$scratch/data" --nodes 1 --token "$RaftQueue__AdminToken"

# Each file SECRET.KEY simulates a key of a Kubernetes Secret.
admin tokens create push-mail --role work --queue mail >"$scratch/push-mail.token" 2>"$scratch/output"
printf %s "$WEBHOOK_SECRET" >"$scratch/push-mail.webhook-secret"
echo "X-Tenant: shop" >"$scratch/extra.headers"
quietly openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=endpoint -addext subjectAltName=IP:127.0.0.1 \
  -keyout "$scratch/key" -out "$scratch/private.ca.crt"
python3 tests/integration/platform/endpoint.py $((port + 10)) "$scratch/private.ca.crt" "$scratch/key" 2>"$scratch/endpoint.log" &
endpoint_pid=$!

check "the notes say that TLS and the network policy are off" notes_warn 3
check "the notes omit what is on" notes_warn 0 --set tls.httpsSecretName=t,tls.peerSecretName=t,networkPolicy.enabled=true
check "only the Deployment selects the pusher's pods" pods_satisfy '(.Deployment.spec.selector.matchLabels | selects) and
  ([.Service.spec.selector, (.StatefulSet, .PodDisruptionBudget | .. | .matchLabels? // empty)] | any(selects) | not)'
check "the NetworkPolicy admits the pusher only to the client port" pods_satisfy \
  '[.NetworkPolicy.spec.ingress[] | select(any(.from[].podSelector.matchLabels; selects)) | .ports[].port] == [8080]'
check "the chart's pusher delivers a signed job" chart_delivers signed
check "the chart's pusher sends further headers, and trusts a private CA" chart_delivers "signed shop" \
  --set "pushers.mail.url=https://127.0.0.1:$((port + 11))/jobs" \
  --set pushers.mail.headersSecretName=extra,pushers.mail.caSecretName=private
check "the Compose guide's pusher delivers a signed job" compose_delivers
check "the chart's pusher requires its success statuses" chart_rejects_200
finish
