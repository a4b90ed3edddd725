{{- with .Values.podMonitor }}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "raftqueue.name" $ }}
  labels:
    {{- merge (dict) .labels (include "raftqueue.labels" $ | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "raftqueue.selectorLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: client
      interval: {{ .interval }}
      scheme: {{ include "raftqueue.scheme" $ }}
      authorization:
        credentials:
          name: {{ required "podMonitor.secretName must name a Secret with the key token" .secretName | quote }}
          key: token
      {{- with $.Values.tls.httpsSecretName }}
      tlsConfig:
        ca:
          secret: { name: {{ quote . }}, key: ca.crt }
        # Prometheus connects to IP addresses. All pods have the same certificate, so the name of one verifies each of them.
        serverName: {{ include "raftqueue.name" $ }}-1.{{ include "raftqueue.domain" $ }}
      {{- end }}
      relabelings:
        # The alert rules and the dashboard require this label.
        - targetLabel: raftqueue_cluster
          replacement: {{ .clusterLabel | default (include "raftqueue.clusterId" $) | quote }}
        # Unlike its address, a pod's name stays the same when the pod is replaced.
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
{{- end }}
