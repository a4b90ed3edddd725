# The address for clients. It leads only to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftqueue.name" . }}
  labels:
    {{- include "raftqueue.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- range $key, $value := omit .Values.service "annotations" }}
  {{- if $value }}
  {{- dict $key $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "raftqueue.selectorLabels" . | nindent 4 }}
  ports:
    - { name: {{ include "raftqueue.scheme" . }}, port: {{ include "raftqueue.port" . }}, targetPort: client }
    {{- if .Values.faktory }}
    - { name: faktory, port: 7419, targetPort: faktory }
    {{- end }}
---
# Gives each pod a DNS name. The nodes must find each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftqueue.name" . }}-nodes
  labels:
    {{- include "raftqueue.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "raftqueue.selectorLabels" . | nindent 4 }}
  ports:
    - { name: {{ include "raftqueue.scheme" . }}, port: {{ include "raftqueue.port" . }}, targetPort: client }
    - { name: peer, port: 9090, targetPort: peer }
