{{- $secrets := dict
  "secrets" (required "secretName must name a Secret with the keys admin-token and cluster-secret" .Values.secretName)
  "https" .Values.tls.httpsSecretName
  "peer" .Values.tls.peerSecretName }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "raftqueue.name" .) }}
{{- $installedReplicas := $installed | dig "spec" "replicas" 0 | int }}
{{- if and (gt $installedReplicas (int .Values.replicas)) (ne $installedReplicas (int .Values.shrinkFrom)) }}
  {{- fail (printf "the cluster has %d pods, and fewer replicas would stop voters; remove the members first, and set shrinkFrom=%d"
    $installedReplicas $installedReplicas) }}
{{- end }}
{{- $term := dict
  "topologyKey" .Values.antiAffinity.topologyKey
  "labelSelector" (dict "matchLabels" (include "raftqueue.selectorLabels" . | fromYaml)) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "raftqueue.name" . }}
  labels:
    {{- include "raftqueue.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "raftqueue.name" . }}-nodes
  replicas: {{ .Values.replicas }}
  # A pod's ordinal is its NodeId.
  ordinals:
    start: 1
  # No pod becomes ready until the others run.
  podManagementPolicy: Parallel
  # RollingUpdate ignores the disruption budget and stops a pod while another one is down. update-pods.sh replaces the pods.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      {{- include "raftqueue.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "raftqueue.podLabels" (list . "raftqueue.selectorLabels") | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "raftqueue.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      affinity:
        podAntiAffinity:
          {{- if .Values.antiAffinity.required }}
          requiredDuringSchedulingIgnoredDuringExecution:
            {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- dict "weight" 100 "podAffinityTerm" $term | list | toYaml | nindent 12 }}
          {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- hasKey . "labelSelector" | ternary . (merge (pick $term "labelSelector") .) | list | toYaml | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- range $key, $value := pick .Values "priorityClassName" "serviceAccountName" }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: raftqueue
          {{- include "raftqueue.image" . | nindent 10 }}
          {{- if .Values.maintenance }}
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          {{- else }}
          args: [serve]
          {{- $scheme := include "raftqueue.scheme" . | upper }}
          # Recovery has no upper bound, and interrupting it would only start it again.
          startupProbe:
            httpGet: { path: /healthz/live, port: client, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 999999
          livenessProbe:
            httpGet: { path: /healthz/live, port: client, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          readinessProbe:
            httpGet: { path: /healthz/ready, port: client, scheme: {{ include "raftqueue.scheme" . | upper }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 2
          env:
            {{- include "raftqueue.env" . | nindent 12 }}
          ports:
            - { name: client, containerPort: {{ include "raftqueue.port" . }} }
            - { name: peer, containerPort: 9090 }
            {{- if .Values.faktory }}
            - { name: faktory, containerPort: 7419 }
            {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "raftqueue.containerSecurityContext" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/raftqueue }
            # A subPath is not updated, so the client in the pod keeps the token that the node read at its start.
            - { name: secrets, subPath: admin-token, mountPath: /etc/raftqueue/admin-token, readOnly: true }
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - { name: {{ $volume }}, mountPath: /etc/raftqueue/{{ $volume }}, readOnly: true }
            {{- end }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: { secretName: {{ quote $secret }}, defaultMode: 288 } # 0440
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
