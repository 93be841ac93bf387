# promtool test rules ops/prometheus/certificates.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 5m
tests:
  - name: an overdue certificate warns, and is critical on its last day, but a short-lived one is no alarm
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_certificate_expiry_timestamp_seconds{job="rustfs-metadata", instance="a", certificate="peer"}', values: '87300x6 9000000'}
      - {series: 'rustfs_metadata_certificate_expiring{job="rustfs-metadata", instance="a", certificate="peer"}', values: '1x6 0'}
      - {series: 'rustfs_metadata_certificate_expiry_timestamp_seconds{job="rustfs-metadata", instance="a", certificate="s3"}', values: '7200x7'}
      - {series: 'rustfs_metadata_certificate_expiring{job="rustfs-metadata", instance="a", certificate="s3"}', values: '0x7'}
    alert_rule_test:
      - eval_time: 10m
        alertname: MetadataCertificateExpiring
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, certificate: peer, severity: warning}
            exp_annotations:
              summary: The peer certificate of node a is due for renewal
              description: Check the job that renews it. See docs/reference/certificates.md#expiry
      - {eval_time: 10m, alertname: MetadataCertificateExpiryImminent}
      - eval_time: 30m
        alertname: MetadataCertificateExpiryImminent
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, certificate: peer, severity: critical}
            exp_annotations:
              summary: The peer certificate of node a expires within a day, or has expired
              description: New connections fail once it has expired. See docs/reference/certificates.md#expiry
      - {eval_time: 35m, alertname: MetadataCertificateExpiring}
      - {eval_time: 35m, alertname: MetadataCertificateExpiryImminent}

  - name: refused files are an alarm only if they stay
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_certificate_reload_failing{job="rustfs-metadata", instance="a", certificate="s3"}', values: '0 1 0 1 1'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataCertificateReloadFailing}
      - eval_time: 20m
        alertname: MetadataCertificateReloadFailing
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, certificate: s3, severity: warning}
            exp_annotations:
              summary: Node a cannot load its new s3 certificate
              description: Fix the files before the node restarts. See docs/reference/certificates.md#refused-files
