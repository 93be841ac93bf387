# promtool test rules ops/prometheus/mirrors.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: a failure that outlasts a change of the leader alerts once
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_mirror_failing{job="rustfs-metadata", instance="a", mirror="far"}', values: '1x2 0x7'}
      - {series: 'rustfs_metadata_mirror_failing{job="rustfs-metadata", instance="b", mirror="far"}', values: '0x2 1x4 0x2'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MetadataMirrorFailing}
      - eval_time: 5m
        alertname: MetadataMirrorFailing
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, mirror: far, severity: warning}
            exp_annotations:
              summary: The mirror far is failing
              description: >-
                `rustfs-admin mirror status` shows the last error. The mirror catches up once you fix the cause.
                See docs/troubleshooting/background.md#a-mirror-is-failing-or-behind
      - {eval_time: 8m, alertname: MetadataMirrorFailing}
  - name: a mirror that stays over five minutes behind
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_mirror_lag_seconds{job="rustfs-metadata", instance="a", mirror="far"}', values: '0+60x12 0'}
      - {series: 'rustfs_metadata_mirror_lag_seconds{job="rustfs-metadata", instance="b", mirror="far"}', values: '0x13'}
    alert_rule_test:
      - {eval_time: 10m, alertname: MetadataMirrorBehind}
      - eval_time: 11m
        alertname: MetadataMirrorBehind
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, mirror: far, severity: warning}
            exp_annotations:
              summary: The mirror far is 11m 0s behind
              description: >-
                The copy lacks recent changes, or the first copy has not finished. Run `rustfs-admin mirror status`.
                See docs/troubleshooting/background.md#a-mirror-is-failing-or-behind
      - {eval_time: 13m, alertname: MetadataMirrorBehind}
  - name: the new leader lacks the mirror, until another node takes over
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_mirror_active{job="rustfs-metadata", instance="a", mirror="far"}', values: '1x11 0x13'}
      - {series: 'rustfs_metadata_mirror_active{job="rustfs-metadata", instance="b", mirror="far"}', values: '0x23 1x1'}
    alert_rule_test:
      - {eval_time: 21m, alertname: MetadataMirrorStopped}
      - eval_time: 22m
        alertname: MetadataMirrorStopped
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, mirror: far, severity: warning}
            exp_annotations:
              summary: No node is copying for the mirror far
              description: >-
                Only the leader copies. Check that there is one, and that its configuration has this mirror.
                See docs/troubleshooting/background.md#a-mirror-has-stopped
      - {eval_time: 24m, alertname: MetadataMirrorStopped}
  - name: skipped keys alert until they are copied
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_mirror_skipped_keys{job="rustfs-metadata", instance="a", mirror="far"}', values: '3x16 0'}
      - {series: 'rustfs_metadata_mirror_skipped_keys{job="rustfs-metadata", instance="b", mirror="far"}', values: '0x17'}
    alert_rule_test:
      - {eval_time: 14m, alertname: MetadataMirrorSkipsKeys}
      - eval_time: 15m
        alertname: MetadataMirrorSkipsKeys
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, mirror: far, severity: warning}
            exp_annotations:
              summary: The mirror far cannot copy 3 of its keys
              description: >-
                `rustfs-admin mirror status` names them, each with its reason.
                See docs/troubleshooting/background.md#a-mirror-skips-keys
      - {eval_time: 17m, alertname: MetadataMirrorSkipsKeys}
