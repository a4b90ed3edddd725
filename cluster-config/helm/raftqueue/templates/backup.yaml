{{- with .Values.backup }}
{{- if .enabled }}
{{- $name := printf "%s-backup" (include "raftqueue.name" $) }}
{{- if gt (len $name) 52 }}{{ fail (printf "the name %s is longer than 52 characters" $name) }}{{ end }}
{{- $secret := required "backup.secretName must name a Secret with the keys token and rclone.conf" .secretName -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels:
    {{- include "raftqueue.labels" $ | nindent 4 }}
spec:
  schedule: {{ quote .schedule }}
  timeZone: {{ quote .timeZone }}
  suspend: {{ $.Values.maintenance }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: {{ int .backoffLimit }}
      # Without a deadline, a job that hangs would prevent all later backups.
      activeDeadlineSeconds: {{ int .activeDeadlineSeconds }}
      template:
        metadata:
          labels:
            {{- include "raftqueue.podLabels" (list $ "raftqueue.backupLabels") | nindent 12 }}
          {{- with .podAnnotations }}
          annotations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          restartPolicy: Never
          {{- include "raftqueue.podSettings" $ | nindent 10 }}
          {{- with .serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          # The upload starts only if this container has written and verified the whole backup.
          initContainers:
            - name: backup
              {{- include "raftqueue.image" $ | nindent 14 }}
              args: [backup, /backup/backup.rq]
              env:
                - { name: RAFTQUEUE_SERVER, value: {{ include "raftqueue.servers" $ | quote }} }
                - { name: RAFTQUEUE_TOKEN_FILE, value: /etc/raftqueue/token/token }
                {{- if $.Values.tls.httpsSecretName }}
                - { name: RAFTQUEUE_CA, value: /etc/raftqueue/https/ca.crt }
                {{- end }}
              resources:
                {{- toYaml .resources | nindent 16 }}
              {{- include "raftqueue.containerSecurityContext" $ | nindent 14 }}
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: token, mountPath: /etc/raftqueue/token, readOnly: true }
                {{- if $.Values.tls.httpsSecretName }}
                - { name: https, mountPath: /etc/raftqueue/https, readOnly: true }
                {{- end }}
          containers:
            - name: upload
              image: {{ quote .rcloneImage }}
              command:
                - sh
                - -ec
                - |
                  name="$(date -u +%Y%m%dT%H%M%SZ).rq"
                  mv /backup/backup.rq "/backup/$name"
                  rclone move --verbose "/backup/$name" "$DESTINATION"
                  {{- if .retentionDays }}
                  rclone delete --verbose "$DESTINATION" --include '/????????T??????Z.rq' --min-age {{ int .retentionDays }}d
                  {{- end }}
              env:
                - name: DESTINATION
                  value: {{ required "backup.destination must name an rclone remote and path" .destination | quote }}
                - { name: RCLONE_CONFIG, value: /etc/rclone/rclone.conf }
              resources:
                {{- toYaml .resources | nindent 16 }}
              {{- include "raftqueue.containerSecurityContext" $ | nindent 14 }}
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: rclone, mountPath: /etc/rclone, readOnly: true }
          # Each container sees only its own credentials, and neither sees the nodes' private key.
          volumes:
            - name: backup
              {{- .volume | default (dict "emptyDir" (dict)) | toYaml | nindent 14 }}
            - name: token
              secret: { secretName: {{ quote $secret }}, defaultMode: 288, items: [{ key: token, path: token }] }
            - name: rclone
              secret: { secretName: {{ quote $secret }}, defaultMode: 288, items: [{ key: rclone.conf, path: rclone.conf }] }
            {{- with $.Values.tls.httpsSecretName }}
            - name: https
              secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] }
            {{- end }}
{{- end }}
{{- end }}
