{{/* The name of the StatefulSet. Kubernetes appends up to 11 characters to it in a label, which holds 63. */}}
{{- define "raftqueue.name" -}}
{{- $name := contains "raftqueue" .Release.Name | ternary .Release.Name (printf "%s-raftqueue" .Release.Name) -}}
{{- if gt (len $name) 52 }}{{ fail (printf "the name %s is longer than 52 characters" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "raftqueue.clusterId" -}}
{{ include "raftqueue.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{/* The DNS domain that contains the name of each pod. */}}
{{- define "raftqueue.domain" -}}
{{ include "raftqueue.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "raftqueue.scheme" -}}
{{ if .Values.tls.httpsSecretName }}https{{ else }}http{{ end }}
{{- end }}

{{- define "raftqueue.port" -}}
{{ if .Values.tls.httpsSecretName }}8443{{ else }}8080{{ end }}
{{- end }}

{{/* The comma-separated client addresses of all nodes. */}}
{{- define "raftqueue.servers" -}}
{{- $servers := list }}
{{- range $index := until (int $.Values.replicas) }}
  {{- $host := printf "%s-%d.%s" (include "raftqueue.name" $) (add1 $index) (include "raftqueue.domain" $) }}
  {{- $servers = append $servers (printf "%s://%s:%s" (include "raftqueue.scheme" $) $host (include "raftqueue.port" $)) }}
{{- end -}}
{{ join "," $servers }}
{{- end }}

{{- define "raftqueue.selectorLabels" -}}
app.kubernetes.io/name: raftqueue
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* A backup pod must not match the nodes' selector, or it would count toward their services and disruption budget. */}}
{{- define "raftqueue.backupLabels" -}}
app.kubernetes.io/name: raftqueue-backup
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Like a backup pod, a pusher's pod must not match the nodes' selector. */}}
{{- define "raftqueue.pusherLabels" -}}
app.kubernetes.io/name: raftqueue-pusher
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels of a pod. The arguments are the root context and the name of the template with the pod's selector labels. */}}
{{- define "raftqueue.podLabels" -}}
{{- $root := first . }}
{{- $labels := include (last .) $root | fromYaml }}
{{- range $key, $value := $root.Values.podLabels }}
  {{- if hasKey $labels $key }}{{ fail (printf "podLabels.%s is set by the chart" $key) }}{{ end }}
  {{- $_ := set $labels $key $value }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{- define "raftqueue.labels" -}}
{{ include "raftqueue.selectorLabels" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The fields that the pods of nodes, backups and pushers have in common. */}}
{{- define "raftqueue.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
  # The default policy would make the data accessible to the group at every start.
  fsGroupChangePolicy: OnRootMismatch
  {{- range $key, $id := .Values.podSecurityContext }}
  {{ $key }}: {{ toJson $id }}
  {{- end }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "raftqueue.image" -}}
{{- $repository := required "image.repository must name the image that you pushed" .Values.image.repository -}}
image: {{ printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "raftqueue.containerSecurityContext" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The largest state per shard that fits the volume, which needs three times the state and 1 GiB for the log. */}}
{{- define "raftqueue.maxStateMiB" -}}
{{- $size := .Values.persistence.size }}
{{- $number := regexFind "^[0-9.]+" $size }}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $unit := get $units (trimPrefix $number $size) | required "persistence.size must end in M, G, T, Mi, Gi or Ti" }}
{{- $volumeMiB := divf (mulf $number $unit) 1048576 | int }}
{{- $stateMiB := div (sub $volumeMiB 1024) (mul 3 ((.Values.settings).Shards | default 1)) }}
{{- if lt $stateMiB 16 }}{{ fail "persistence.size is too small: provide 1 GiB and at least 48 MiB per shard" }}{{ end }}
{{- min $stateMiB 61440 }}
{{- end }}

{{/*
The settings are part of the pod instead of a shared ConfigMap. A container that restarts therefore keeps its settings, and an
invalid setting reaches only the pods that have been replaced.
*/}}
{{- define "raftqueue.env" -}}
{{- $name := include "raftqueue.name" . }}
{{- $domain := include "raftqueue.domain" . }}
{{- $scheme := include "raftqueue.scheme" . }}
{{- $port := include "raftqueue.port" . }}
{{- $settings := dict
  "ClusterId" (include "raftqueue.clusterId" .)
  "NodeId" "$(POD_INDEX)"
  "DataDirectory" "/var/lib/raftqueue/data"
  "Http" (printf "%s://*:%s" $scheme $port)
  "Peer" "*:9090"
  "AdminTokenFile" "/etc/raftqueue/admin-token"
  "ClusterSecretFile" "/etc/raftqueue/secrets/cluster-secret" }}
{{- /* A node uses Members only if all of them are empty, so a pod that is added later needs no Join setting. */}}
{{- range $index := until (int .Values.replicas) }}
  {{- $host := printf "%s-%d.%s" $name (add1 $index) $domain }}
  {{- $_ := set $settings (printf "Members:%d:Id" $index) (add1 $index) }}
  {{- $_ := set $settings (printf "Members:%d:Peer" $index) (printf "%s:9090" $host) }}
  {{- $_ := set $settings (printf "Members:%d:Http" $index) (printf "%s://%s:%s" $scheme $host $port) }}
{{- end }}
{{- if .Values.faktory }}
  {{- $_ := set $settings "Faktory" "*:7419" }}
{{- end }}
{{- if .Values.tls.peerSecretName }}
  {{- $_ := set $settings "PeerTls:Certificate" "/etc/raftqueue/peer/tls.crt" }}
  {{- $_ := set $settings "PeerTls:Key" "/etc/raftqueue/peer/tls.key" }}
  {{- $_ := set $settings "PeerTls:CertificateAuthority" "/etc/raftqueue/peer/ca.crt" }}
{{- end }}
{{- range $key, $value := .Values.settings }}
  {{- if hasKey $settings $key }}{{ fail (printf "settings.%s is set by the chart" $key) }}{{ end }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $settings $key $value }}{{ end }}
{{- end }}
{{- if not (hasKey $settings "MaxStateMiB") }}
  {{- $_ := set $settings "MaxStateMiB" (include "raftqueue.maxStateMiB" .) }}
{{- end -}}
- name: POD_INDEX
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
{{- range $key, $value := $settings }}
- name: RaftQueue__{{ replace ":" "__" $key }}
  {{- /* toJson keeps a large number out of exponent notation. */}}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- /* The RAFTQUEUE_ variables configure the command-line client for "kubectl exec". */}}
- name: RAFTQUEUE_TOKEN_FILE
  value: /etc/raftqueue/admin-token
- name: RAFTQUEUE_SERVER
  value: {{ $scheme }}://{{ $name }}-$(POD_INDEX).{{ $domain }}:{{ $port }}
{{- if .Values.tls.httpsSecretName }}
- name: RAFTQUEUE_CA
  value: /etc/raftqueue/https/ca.crt
- name: Kestrel__Certificates__Default__Path
  value: /etc/raftqueue/https/tls.crt
- name: Kestrel__Certificates__Default__KeyPath
  value: /etc/raftqueue/https/tls.key
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
