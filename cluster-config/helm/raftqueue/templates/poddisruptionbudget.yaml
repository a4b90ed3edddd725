{{- /* A single node has no majority to protect, and a budget would only block its eviction while it is unready. */}}
{{- if gt (int .Values.replicas) 1 -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "raftqueue.name" . }}
  labels:
    {{- include "raftqueue.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # A node that is not ready may still vote, so it can be evicted only while all others are ready.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      {{- include "raftqueue.selectorLabels" . | nindent 6 }}
{{- end }}
