{{- if .Values.networkPolicy.enabled }}
{{- $nodes := dict "podSelector" (dict "matchLabels" (include "raftqueue.selectorLabels" . | fromYaml)) }}
{{- $pushers := dict "podSelector" (dict "matchLabels" (include "raftqueue.pusherLabels" . | fromYaml)) }}
{{- $backups := dict "podSelector" (dict "matchLabels" (include "raftqueue.backupLabels" . | fromYaml)) -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "raftqueue.name" . }}
  labels:
    {{- include "raftqueue.labels" . | nindent 4 }}
spec:
  {{- toYaml $nodes | nindent 2 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 9090
      from:
        {{- list $nodes | toYaml | nindent 8 }}
    - ports:
        - port: {{ include "raftqueue.port" . }}
        {{- if .Values.faktory }}
        - port: 7419
        {{- end }}
      # The release's own pods keep this list from being empty, which would admit everyone.
      from:
        {{- concat (list $nodes $backups) .Values.networkPolicy.clients | toYaml | nindent 8 }}
        {{- if .Values.pushers }}
        {{- list $pushers | toYaml | nindent 8 }}
        {{- end }}
{{- end }}
