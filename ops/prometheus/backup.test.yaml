# promtool test rules ops/prometheus/backup.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 5m
tests:
  - name: the alert fires after 36 hours, and a new backup ends it even if a node lags
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_backup_age_seconds{job="rustfs-metadata", instance="a"}', values: '126000+300x26 60+300x3'}
      - {series: 'rustfs_metadata_backup_age_seconds{job="rustfs-metadata", instance="b"}', values: '126000+300x30'}
    alert_rule_test:
      - {eval_time: 120m, alertname: MetadataBackupOverdue}
      - eval_time: 130m
        alertname: MetadataBackupOverdue
        exp_alerts: &overdue
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: There is no good backup from the last 36 hours
              description: >-
                Check the log of the backup job, or schedule one.
                See docs/guide/backup.md#check-the-last-good-backup
      - {eval_time: 140m, alertname: MetadataBackupOverdue}
  - name: a cluster that was never backed up
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_backup_age_seconds{job="rustfs-metadata", instance="a"}', values: 'Inf+0x14'}
    alert_rule_test:
      - {eval_time: 65m, alertname: MetadataBackupOverdue, exp_alerts: *overdue}
  - name: an incomplete backup alerts until a good one follows
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_backup_incomplete{job="rustfs-metadata", instance="a"}', values: '0 1 1 1 0'}
      - {series: 'rustfs_metadata_backup_incomplete{job="rustfs-metadata", instance="b"}', values: '0x4'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataBackupIncomplete}
      - eval_time: 10m
        alertname: MetadataBackupIncomplete
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: a has written an incomplete backup
              description: >-
                It lacks objects that cannot be read, or its claim. The log of the backup job names them.
                See docs/troubleshooting/backups.md#incomplete-backups
      - {eval_time: 20m, alertname: MetadataBackupIncomplete}
