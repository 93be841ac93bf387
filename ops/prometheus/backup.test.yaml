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
                See docs/operations/backup.md#the-last-good-backup
      - {eval_time: 140m, alertname: MetadataBackupOverdue}
  - name: a cluster that was never backed up
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_backup_age_seconds{job="rustfs-metadata", instance="a"}', values: 'Inf+0x14'}
    alert_rule_test:
      - {eval_time: 65m, alertname: MetadataBackupOverdue, exp_alerts: *overdue}
