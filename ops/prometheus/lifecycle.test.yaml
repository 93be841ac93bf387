# promtool test rules ops/prometheus/lifecycle.test.yaml
# These alerts take hours, which would be slow to test with the interval of rules.test.yaml.
rule_files: [rules.yaml]
evaluation_interval: 5m
tests:
  - name: a long pass is no alarm until it stops moving
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_lifecycle_buckets_pending{job="rustfs-metadata", instance="a"}', values: '1x150'}
      - {series: 'rustfs_metadata_lifecycle_scanned_total{job="rustfs-metadata", instance="a"}', values: '0+10x65 650x85'}
    alert_rule_test:
      - {eval_time: 65m, alertname: MetadataLifecycleStalled}
      - eval_time: 145m
        alertname: MetadataLifecycleStalled
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: Lifecycle rules are not keeping up
              description: >-
                A pass is due but makes no progress, or a bucket has not begun one for two days.
                See docs/troubleshooting/expiry.md#lifecycle-is-stalled
  - name: one bucket falls behind while others are scanned
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_lifecycle_oldest_pass_age_seconds{job="rustfs-metadata", instance="a"}', values: '180000+60x65'}
      - {series: 'rustfs_metadata_lifecycle_scanned_total{job="rustfs-metadata", instance="a"}', values: '0+10x65'}
    alert_rule_test:
      - eval_time: 61m
        alertname: MetadataLifecycleStalled
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: Lifecycle rules are not keeping up
              description: >-
                A pass is due but makes no progress, or a bucket has not begun one for two days.
                See docs/troubleshooting/expiry.md#lifecycle-is-stalled
  - name: a pause is no stall, but must not be forgotten
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_lifecycle_buckets_pending{job="rustfs-metadata", instance="a"}', values: '1x360'}
      - {series: 'rustfs_metadata_lifecycle_paused{job="rustfs-metadata", instance="a"}', values: '1x360'}
    alert_rule_test:
      - {eval_time: 2h, alertname: MetadataLifecycleStalled}
      - {eval_time: 5h, alertname: MetadataLifecyclePaused}
      - eval_time: 6h
        alertname: MetadataLifecyclePaused
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: Lifecycle has been paused for six hours
              description: >-
                Nothing expires until someone runs `rustfs-admin lifecycle resume`.
                See docs/troubleshooting/expiry.md#a-rule-was-a-mistake
  - name: a queue that nobody reads raises one alert until it is empty, and a busy one raises none
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_released_queue_age_seconds{job="rustfs-metadata", instance="a", account="alice", bucket="unread"}', values: '85000+60x50 stale'}
      - {series: 'rustfs_metadata_released_queue_age_seconds{job="rustfs-metadata", instance="b", account="alice", bucket="unread"}', values: '85000+60x50 stale'}
      - {series: 'rustfs_metadata_released_queue_age_seconds{job="rustfs-metadata", instance="a", account="alice", bucket="busy"}', values: '600x60'}
    alert_rule_test:
      - {eval_time: 30m, alertname: MetadataReleasedBodiesWaiting}
      - eval_time: 45m
        alertname: MetadataReleasedBodiesWaiting
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, account: alice, bucket: unread, severity: warning}
            exp_annotations:
              summary: Released bodies of unread have waited for more than a day
              description: >-
                No program has acknowledged them, so the external store may be leaking space.
                See docs/troubleshooting/free-space.md#released-bodies-are-not-acknowledged
      - {eval_time: 55m, alertname: MetadataReleasedBodiesWaiting}
  - name: a stuck worker is named until it recovers
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_worker_stuck{job="rustfs-metadata", instance="a", worker="lifecycle"}', values: '0x4 1x9 0x9'}
      - {series: 'rustfs_metadata_worker_stuck{job="rustfs-metadata", instance="a", worker="part-tasks"}', values: '0x24'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataWorkerStuck}
      - eval_time: 10m
        alertname: MetadataWorkerStuck
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, worker: lifecycle, severity: warning}
            exp_annotations:
              summary: The worker lifecycle on node a is stuck
              description: >-
                `rustfs-admin worker list` on that node shows its last error.
                See docs/troubleshooting/background.md#a-worker-is-stuck
      - {eval_time: 20m, alertname: MetadataWorkerStuck}
