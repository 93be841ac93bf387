# promtool test rules ops/prometheus/health.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: a disk runs low and then full, with one alert at a time
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_disk_low{job="rustfs-metadata", instance="a", disk="kv_path"}', values: '1x30'}
      - {series: 'rustfs_metadata_disk_full{job="rustfs-metadata", instance="a", disk="kv_path"}', values: '0x15 1x14'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="1", problem="disk_full"}', values: '0x15 1x14'}
    alert_rule_test:
      - {eval_time: 9m, alertname: MetadataDiskLow}
      - eval_time: 12m
        alertname: MetadataDiskLow
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, disk: kv_path, severity: warning}
            exp_annotations:
              summary: The disk of kv_path on a is almost full
              description: Delete objects, or add space, before writes fail. See docs/troubleshooting/free-space.md
      - {eval_time: 12m, alertname: MetadataDiskFull}
      - eval_time: 20m
        alertname: MetadataDiskFull
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, disk: kv_path, severity: critical}
            exp_annotations:
              summary: The disk of kv_path on a is full
              description: Some or all writes fail. Delete objects, or add space. See docs/troubleshooting/free-space.md
      - {eval_time: 20m, alertname: MetadataDiskLow}
      - {eval_time: 20m, alertname: MetadataNodeUnhealthy}
  - name: a disk that fills quickly is reported, unless most of it is free
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_disk_free_bytes{job="rustfs-metadata", instance="a", disk="kv_path"}', values: '30000-50x90'}
      - {series: 'rustfs_metadata_disk_size_bytes{job="rustfs-metadata", instance="a", disk="kv_path"}', values: '100000x90'}
      - {series: 'rustfs_metadata_disk_required_bytes{job="rustfs-metadata", instance="a", disk="kv_path"}', values: '500x90'}
      - {series: 'rustfs_metadata_disk_free_bytes{job="rustfs-metadata", instance="b", disk="kv_path"}', values: '30000-1x90'}
      - {series: 'rustfs_metadata_disk_size_bytes{job="rustfs-metadata", instance="b", disk="kv_path"}', values: '100000x90'}
      - {series: 'rustfs_metadata_disk_required_bytes{job="rustfs-metadata", instance="b", disk="kv_path"}', values: '500x90'}
      - {series: 'rustfs_metadata_disk_free_bytes{job="rustfs-metadata", instance="c", disk="kv_path"}', values: '90000-100x90'}
      - {series: 'rustfs_metadata_disk_size_bytes{job="rustfs-metadata", instance="c", disk="kv_path"}', values: '100000x90'}
      - {series: 'rustfs_metadata_disk_required_bytes{job="rustfs-metadata", instance="c", disk="kv_path"}', values: '500x90'}
    alert_rule_test:
      - {eval_time: 50m, alertname: MetadataDiskFilling}
      - eval_time: 70m
        alertname: MetadataDiskFilling
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, disk: kv_path, severity: warning}
            exp_annotations:
              summary: The disk of kv_path on a will be full within a day
              description: That is the trend of the last six hours. Find out what is growing, or add space. See docs/troubleshooting/free-space.md
  - name: server errors are reported, unless they are 501, a small share, very few or one burst
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="a", code="200"}', values: '0+90x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="a", code="507"}', values: '0+10x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="b", code="501"}', values: '0+90x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="c", code="200"}', values: '0+9000x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="c", code="500"}', values: '0+10x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="d", code="500"}', values: '0+0.5x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="e", code="503"}', values: '0x4 99x15'}
      - {series: 'rustfs_metadata_grpc_calls_total{job="rustfs-metadata", instance="a", status="notFound"}', values: '0+90x20'}
      - {series: 'rustfs_metadata_grpc_calls_total{job="rustfs-metadata", instance="a", status="internal"}', values: '0+10x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MetadataServerErrors}
      - eval_time: 10m
        alertname: MetadataServerErrors
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: 10% of the S3 requests on a fail
              description: The node's log has the causes. See docs/troubleshooting/requests.md#server-errors
      - eval_time: 10m
        alertname: MetadataGRPCErrors
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: 10% of the gRPC calls on a fail
              description: The node's log has the causes. See docs/troubleshooting/requests.md#server-errors
