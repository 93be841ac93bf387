{{- if .Values.backup.enabled }}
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
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
              args: [rustfs-admin, metadata, snapshot, create, --self-contained, --to, $(RUSTFS_BACKUP_TO)]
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
          volumes:
            - {name: parts, emptyDir: {}}
{{- end }}
