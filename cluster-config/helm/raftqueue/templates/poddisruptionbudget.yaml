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
