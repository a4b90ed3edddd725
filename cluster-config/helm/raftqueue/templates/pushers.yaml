{{- range $pusher, $_ := .Values.pushers }}
{{- if . }}
{{- $name := printf "%s-push-%s" (include "raftqueue.name" $) $pusher }}
{{- $timeout := dig "timeoutSeconds" 30 . | int }}
{{- $grace := dig "graceSeconds" (add $timeout 5) . | int }}
{{- if hasKey ($.Values.podLabels | default dict) "raftqueue/pusher" }}
  {{- fail "podLabels.raftqueue/pusher is set by the chart" }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "raftqueue.labels" $ | nindent 4 }}
spec:
  replicas: {{ dig "replicas" 2 . | int }}
  selector:
    matchLabels:
      {{- include "raftqueue.pusherLabels" $ | nindent 6 }}
      raftqueue/pusher: {{ quote $pusher }}
  # A pusher with an invalid setting exits at its start, and must not replace one that works.
  minReadySeconds: 10
  template:
    metadata:
      labels:
        {{- include "raftqueue.podLabels" (list $ "raftqueue.pusherLabels") | nindent 8 }}
        raftqueue/pusher: {{ quote $pusher }}
      {{- with .podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "raftqueue.podSettings" $ | nindent 6 }}
      # Leaves time to release the jobs whose requests did not finish.
      terminationGracePeriodSeconds: {{ add $grace 15 }}
      containers:
        - name: pusher
          {{- include "raftqueue.image" $ | nindent 10 }}
          args:
            - work
            {{- toYaml .queues | nindent 12 }}
            - {{ printf "--url=%s" .url | quote }}
            - --concurrency={{ dig "concurrency" 10 . | int }}
            - --timeout={{ $timeout }}s
            - --grace={{ $grace }}s
            {{- with .successStatuses }}
            - --success-status={{ join "," . }}
            {{- end }}
            {{- if .headersSecretName }}
            - --headers-file=/etc/raftqueue/headers
            {{- end }}
            {{- if .caSecretName }}
            - --url-ca=/etc/raftqueue/url-ca.crt
            {{- end }}
          env:
            - { name: RAFTQUEUE_SERVER, value: {{ include "raftqueue.servers" $ | quote }} }
            - { name: RAFTQUEUE_TOKEN_FILE, value: /etc/raftqueue/token }
            - { name: RAFTQUEUE_WEBHOOK_SECRET_FILE, value: /etc/raftqueue/webhook-secret }
            {{- if $.Values.tls.httpsSecretName }}
            - { name: RAFTQUEUE_CA, value: /etc/raftqueue/ca.crt }
            {{- end }}
          resources:
            {{- $resources := dict "requests" (dict "cpu" "100m") "limits" (dict "memory" "256Mi") }}
            {{- dig "resources" $resources . | toYaml | nindent 12 }}
          {{- include "raftqueue.containerSecurityContext" $ | nindent 10 }}
          volumeMounts:
            - { name: secrets, mountPath: /etc/raftqueue, readOnly: true }
      # Only the listed keys are mounted, so a pusher sees no certificate's private key.
      volumes:
        - name: secrets
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret:
                  name: {{ quote .secretName }}
                  items: [{ key: token, path: token }, { key: webhook-secret, path: webhook-secret }]
              {{- with .headersSecretName }}
              - secret: { name: {{ quote . }}, items: [{ key: headers, path: headers }] }
              {{- end }}
              {{- with .caSecretName }}
              - secret: { name: {{ quote . }}, items: [{ key: ca.crt, path: url-ca.crt }] }
              {{- end }}
              {{- with $.Values.tls.httpsSecretName }}
              - secret: { name: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] }
              {{- end }}
{{- end }}
{{- end }}
