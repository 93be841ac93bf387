# promtool test rules ops/prometheus/outside.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: a hiccup is no alarm, and an outage is only one
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_up{job="rustfs-metadata", instance="a", store="ceph"}', values: '1 0 1 0x25'}
      - {series: 'rustfs_metadata_outside_requests_total{job="rustfs-metadata", instance="a", store="ceph"}', values: '0+10x28'}
      - {series: 'rustfs_metadata_outside_failures_total{job="rustfs-metadata", instance="a", store="ceph"}', values: '0+10x28'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MetadataOutsideStoreDown}
      - eval_time: 6m
        alertname: MetadataOutsideStoreDown
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, store: ceph, severity: critical}
            exp_annotations:
              summary: Node a cannot use the outside store ceph
              description: >-
                Requests for its large objects fail. `rustfs-admin store list` names the cause.
                See docs/troubleshooting/outside-store.md#a-store-is-failing
      - {eval_time: 25m, alertname: MetadataOutsideStoreErrors}
  - name: a store that is up fails more and more requests
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_up{job="rustfs-metadata", instance="a", store="ceph"}', values: '1x50'}
      - {series: 'rustfs_metadata_outside_requests_total{job="rustfs-metadata", instance="a", store="ceph"}', values: '0+100x50'}
      - {series: 'rustfs_metadata_outside_failures_total{job="rustfs-metadata", instance="a", store="ceph"}', values: '0+1x20 40+20x29'}
    alert_rule_test:
      - {eval_time: 20m, alertname: MetadataOutsideStoreErrors}
      - eval_time: 45m
        alertname: MetadataOutsideStoreErrors
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, store: ceph, severity: warning}
            exp_annotations:
              summary: Over 5% of the requests from a to the outside store ceph fail
              description: >-
                Retries do not help. The node's log has the cause.
                See docs/troubleshooting/outside-store.md#a-store-is-failing
  - name: reads become slow
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_request_duration_seconds_bucket{job="rustfs-metadata", instance="a", store="ceph", operation="get", le="1"}', values: '0+10x15 150x20'}
      - {series: 'rustfs_metadata_outside_request_duration_seconds_bucket{job="rustfs-metadata", instance="a", store="ceph", operation="get", le="5"}', values: '0+10x36'}
      - {series: 'rustfs_metadata_outside_request_duration_seconds_bucket{job="rustfs-metadata", instance="a", store="ceph", operation="get", le="+Inf"}', values: '0+10x36'}
    alert_rule_test:
      - {eval_time: 15m, alertname: MetadataOutsideStoreSlow}
      - eval_time: 30m
        alertname: MetadataOutsideStoreSlow
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, store: ceph, severity: warning}
            exp_annotations:
              summary: The outside store ceph is slow
              description: >-
                A tenth of the reads wait more than a second for their first byte.
                See docs/troubleshooting/outside-store.md#a-store-is-failing
  - name: a scrub or a read finds a loss, and strays are none
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_scrub_segments{job="rustfs-metadata", instance="a", store="ceph", finding="stray"}', values: '3x9'}
      - {series: 'rustfs_metadata_outside_scrub_segments{job="rustfs-metadata", instance="a", store="ceph", finding="missing"}', values: '0 0 1 0x6'}
      - {series: 'rustfs_metadata_outside_corrupt_reads_total{job="rustfs-metadata", instance="a", store="ceph"}', values: '0x5 1x3'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MetadataOutsideDataLost}
      - eval_time: 2m
        alertname: MetadataOutsideDataLost
        exp_alerts: &DataLost
          - exp_labels: {job: rustfs-metadata, store: ceph, severity: critical}
            exp_annotations:
              summary: The outside store ceph has missing or damaged segments
              description: >-
                Some objects or backups cannot be read. `rustfs-admin store scrub` lists them.
                See docs/troubleshooting/outside-store.md#segments-are-missing-or-damaged
      - {eval_time: 4m, alertname: MetadataOutsideDataLost}
      - {eval_time: 8m, alertname: MetadataOutsideDataLost, exp_alerts: *DataLost}
  - name: a long move is no alarm until it stops
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_moves_pending{job="rustfs-metadata", instance="a"}', values: '9x165'}
      - {series: 'rustfs_metadata_outside_moved_total{job="rustfs-metadata", instance="a"}', values: '0+1x65 65x99'}
    alert_rule_test:
      - {eval_time: 65m, alertname: MetadataOutsideMovesStalled}
      - eval_time: 160m
        alertname: MetadataOutsideMovesStalled
        exp_alerts: &MovesStalled
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: Some bodies are not moving
              description: >-
                They stay where they are. `rustfs-admin store list` on the leader names the cause.
                See docs/troubleshooting/outside-store.md#a-move-does-not-finish
  - name: one move keeps failing while others succeed
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_moves_failing{job="rustfs-metadata", instance="a"}', values: '1x62'}
      - {series: 'rustfs_metadata_outside_moved_total{job="rustfs-metadata", instance="a"}', values: '0+1x62'}
    alert_rule_test:
      - {eval_time: 61m, alertname: MetadataOutsideMovesStalled, exp_alerts: *MovesStalled}
  - name: failed deletions can wait, but a conflict cannot
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_collection_failing{job="rustfs-metadata", instance="a", store="ceph"}', values: '1x190'}
      - {series: 'rustfs_metadata_outside_collection_stopped{job="rustfs-metadata", instance="a", store="ceph"}', values: '0x184 1x5'}
    alert_rule_test:
      - {eval_time: 120m, alertname: MetadataOutsideCollectionFailing}
      - eval_time: 182m
        alertname: MetadataOutsideCollectionFailing
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, store: ceph, severity: warning}
            exp_annotations:
              summary: Deleted bodies are not being removed from ceph
              description: >-
                `rustfs-admin store list` on the leader names the cause.
                See docs/troubleshooting/free-space.md#an-outside-store-frees-no-space
      - {eval_time: 182m, alertname: MetadataOutsideLineageConflict}
      - eval_time: 186m
        alertname: MetadataOutsideLineageConflict
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, store: ceph, severity: critical}
            exp_annotations:
              summary: Another history of this cluster has used the outside store ceph
              description: >-
                A data directory was cloned or rolled back, so deletion has stopped.
                See docs/troubleshooting/claims.md#a-data-directory-was-cloned-or-rolled-back
      - {eval_time: 186m, alertname: MetadataOutsideCollectionFailing}
  - name: a deletion that needs a confirmation alerts at once, and only once
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_outside_collection_failing{job="rustfs-metadata", instance="a", store="ceph"}', values: '0 1x190'}
      - {series: 'rustfs_metadata_outside_unconfirmed_deletions{job="rustfs-metadata", instance="a", store="ceph"}', values: '0 1200x190'}
    alert_rule_test:
      - {eval_time: 0m, alertname: MetadataOutsideMassDeletion}
      - eval_time: 1m
        alertname: MetadataOutsideMassDeletion
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, store: ceph, severity: critical}
            exp_annotations:
              summary: More than half of the outside store ceph is due for deletion
              description: >-
                Deletion has stopped. Find out why before you confirm it.
                See docs/troubleshooting/free-space.md#too-much-would-be-deleted
      - {eval_time: 186m, alertname: MetadataOutsideCollectionFailing}
