{{- if .Values.backup.enabled }}
{{- $identity := .Values.backup.webIdentity | default dict }}
{{- if and $identity.roleArn (not .Values.backup.serviceAccountName) }}
{{- fail "backup.webIdentity needs backup.serviceAccountName: a role that trusts the default account is open to every pod of the namespace." }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: rustfs-backup
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      {{- with .Values.backup.activeDeadlineSeconds }}
      # A job that hangs, or whose pod cannot start, would otherwise prevent all later backups.
      activeDeadlineSeconds: {{ toJson . }}
      {{- end }}
      # After exit code 3, an incomplete backup was written. Another attempt would only add one more.
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {operator: In, values: [3]}}
      template:
        metadata:
          labels: {app.kubernetes.io/name: rustfs-metadata-backup}
        spec:
          # Each attempt gets a pod of its own, which keeps its log.
          restartPolicy: Never
          {{- with .Values.backup.serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- else }}
          automountServiceAccountToken: false
          {{- end }}
          enableServiceLinks: false
          {{- include "rustfs.placement" (dict "values" .Values "own" .Values.backup "name" "rustfs-metadata-backup") | indent 10 }}
          securityContext:
            runAsNonRoot: true
            {{- if not .Values.dropFSGroup }}
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            {{- end }}
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
              {{- $args := list "rustfs-admin" "metadata" "snapshot" "create" "--self-contained" "--to" "$(RUSTFS_BACKUP_TO)" }}
              {{- range .Values.backup.options }}
              {{- $args = append $args (ternary . (toJson .) (kindIs "string" .)) }}
              {{- end }}
              args: {{ toJson $args }}
              env:
                - name: RUSTFS_ADMIN_ENDPOINT
                  value: {{ range $i, $_ := .Values.nodes }}{{ if $i }},{{ end }}http://rustfs-{{ $i }}.rustfs-nodes:9100{{ end }}
                - name: RUSTFS_ADMIN_TOKEN
                  valueFrom:
                    secretKeyRef: {name: rustfs, key: RUSTFS_ADMIN_TOKEN}
                # Named here so that a missing key is an error. Otherwise the reference in args would become a file name.
                - name: RUSTFS_BACKUP_TO
                  valueFrom:
                    secretKeyRef: {name: rustfs-backup, key: RUSTFS_BACKUP_TO}
                {{- with $identity.roleArn }}
                - {name: AWS_ROLE_ARN, value: {{ quote . }}}
                - {name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /var/run/secrets/rustfs-backup/token}
                {{- end }}
              envFrom:
                - secretRef: {name: rustfs-backup}
              resources:
                requests: {cpu: 200m, memory: 128Mi}
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
              # The parts of a very large backup are buffered here.
              volumeMounts:
                - {name: parts, mountPath: /tmp}
                {{- if $identity.roleArn }}
                - {name: web-identity, mountPath: /var/run/secrets/rustfs-backup, readOnly: true}
                {{- end }}
                {{- range $index, $name := .Values.backup.secretMounts }}
                - {name: secret-{{ $index }}, mountPath: /etc/rustfs-secrets/{{ $name }}, readOnly: true}
                {{- end }}
                {{- range .Values.backup.volumeMounts }}
                - {{ toJson . }}
                {{- end }}
          volumes:
            - {name: parts, emptyDir: {}}
            {{- if $identity.roleArn }}
            - name: web-identity
              projected:
                sources:
                  - serviceAccountToken: {audience: {{ $identity.audience | default "sts.amazonaws.com" | quote }}, path: token}
            {{- end }}
            {{- range $index, $name := .Values.backup.secretMounts }}
            - {name: secret-{{ $index }}, secret: {secretName: {{ quote $name }}}}
            {{- end }}
            {{- range .Values.backup.volumes }}
            - {{ toJson . }}
            {{- end }}
{{- end }}
