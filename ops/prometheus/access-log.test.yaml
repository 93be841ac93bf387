# promtool test rules ops/prometheus/access-log.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 5m
tests:
  - name: dropped lines raise the alert for an hour
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_access_log_dropped_lines_total{job="rustfs-metadata", instance="a"}', values: '0 0 7x14'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataAccessLogIncomplete}
      - eval_time: 10m
        alertname: MetadataAccessLogIncomplete
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a has dropped lines of its access log
              description: >-
                The target is failing or too slow. `rustfs-admin worker list` on that node shows the cause.
                See docs/reference/audit.md#when-the-target-falls-behind
      - {eval_time: 75m, alertname: MetadataAccessLogIncomplete}
  - name: The log drops lines
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_log_dropped_lines_total{job="rustfs-metadata", instance="a"}', values: '0 0 7x14'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataLogIncomplete}
      - eval_time: 15m
        alertname: MetadataLogIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, job: rustfs-metadata, instance: a}
            exp_annotations:
              summary: Node a has dropped lines of its log, which may include audit lines
              description: The reader of its standard error is stuck or gone, or the disk is full. See docs/reference/monitoring.md#the-log
