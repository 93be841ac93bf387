# promtool test rules ops/prometheus/rules.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 10s
tests:
  - name: a single node finds damaged bodies, and their objects are replaced
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_single_node_damage{job="rustfs-metadata", instance="a", part="bodies"}', values: '0 2 0'}
      - {series: 'rustfs_metadata_single_node_damage{job="rustfs-metadata", instance="a", part="store"}', values: '0 0 0'}
    alert_rule_test:
      - eval_time: 1m
        alertname: MetadataSingleNodeDamaged
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, part: bodies, severity: critical}
            exp_annotations:
              summary: Node a has found damage in its bodies
              description: >-
                A single node has no other copy. `rustfs-admin metadata verify --deep` shows what is affected.
                See docs/troubleshooting/damaged-store.md#a-single-node
      - {eval_time: 2m, alertname: MetadataSingleNodeDamaged}

  - name: one node of three knows no leader for long, which concerns that node alone
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_has_leader{job="rustfs-metadata", instance="a"}', values: '1x20'}
      - {series: 'rustfs_metadata_has_leader{job="rustfs-metadata", instance="b"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 2m, alertname: MetadataNoLeader}
  - name: an election is no alarm, half a minute without a leader is
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_has_leader{job="rustfs-metadata", instance="a"}', values: '1 0 1 1 0 0 0 0 0 0'}
    alert_rule_test:
      - {eval_time: 10s, alertname: MetadataNoLeader}
      - {eval_time: 60s, alertname: MetadataNoLeader}
      - eval_time: 70s
        alertname: MetadataNoLeader
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: critical}
            exp_annotations:
              summary: The cluster has no leader
              description: >-
                No responding node knows of a leader. Writes and linearizable reads fail until a majority of the voters reconnects.
                See docs/troubleshooting/lose-the-quorum.md
  - name: a node is down
    interval: 10s
    input_series:
      - {series: 'up{job="rustfs-metadata", instance="a:9100"}', values: '1 1 0 0 0 0 0'}
      - {series: 'up{job="another", instance="a:9100"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 40s, alertname: MetadataNodeDown}
      - eval_time: 50s
        alertname: MetadataNodeDown
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: 'a:9100', severity: critical}
            exp_annotations:
              summary: 'Node a:9100 is not responding'
              description: >-
                Losing another node may break the quorum. Check that the process is running and that its disk and network work.
                See docs/troubleshooting/nodes.md
  - name: a node is not ready
    interval: 30s
    input_series:
      - {series: 'rustfs_metadata_ready{job="rustfs-metadata", instance="a"}', values: '1 0 0 0 0 0 0'}
    alert_rule_test:
      - {eval_time: 2m, alertname: MetadataNodeNotReady}
      - eval_time: 150s
        alertname: MetadataNodeNotReady
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a is not ready
              description: >-
                The node responds but is not serving requests. GET /metadata/status shows the reason.
                See docs/reference/monitoring.md#health-checks-and-status
  - name: a problem that two nodes report is one alert, and one that has its own alert is none
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="3", problem="cloned"}', values: '0 1x10'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="b", node="3", problem="cloned"}', values: '0 1x10'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="2", problem="cloned"}', values: '0x11'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="2", problem="silent"}', values: '1x11'}
    alert_rule_test:
      - {eval_time: 60s, alertname: MetadataNodeUnhealthy}
      - eval_time: 70s
        alertname: MetadataNodeUnhealthy
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, node: '3', problem: cloned, severity: critical}
            exp_annotations:
              summary: 'Node 3 is not healthy: cloned'
              description: >-
                Do not stop another node until this is resolved. rustfs-admin metadata status explains the problem.
                See docs/troubleshooting/nodes.md#a-member-is-not-healthy
  - name: a node lacks the master key
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_master_key_missing{job="rustfs-metadata", instance="a"}', values: '0 1x10'}
      - {series: 'rustfs_metadata_master_key_missing{job="rustfs-metadata", instance="b"}', values: '0x11'}
    alert_rule_test:
      - {eval_time: 60s, alertname: MetadataMasterKeyMissing}
      - eval_time: 70s
        alertname: MetadataMasterKeyMissing
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: critical}
            exp_annotations:
              summary: Node a rejects all users
              description: >-
                It lacks the master key that encrypts their secret keys. Keys from the configuration still work.
                See docs/troubleshooting/keys.md#users-are-rejected
  - name: a node is far behind for a minute
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_replication_lag_entries{job="rustfs-metadata", instance="a", node="2"}', values: '1000x3 1001x10'}
      - {series: 'rustfs_metadata_replication_lag_entries{job="rustfs-metadata", instance="a", node="3"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 90s, alertname: MetadataHighLag}
      - eval_time: 100s
        alertname: MetadataHighLag
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, node: '2', severity: warning}
            exp_annotations:
              summary: Node 2 is 1001 entries behind
              description: >-
                The node does not count towards the quorum for new writes until it catches up.
                See docs/reference/admin.md#check-the-status
  - name: writes are slow on the whole, whichever node was asked
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", instance="a", le="0.1"}', values: '0+90x60'}
      - {series: 'rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", instance="a", le="0.25"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", instance="a", le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataHighWriteLatency}
      - eval_time: 330s
        alertname: MetadataHighWriteLatency
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: 'Writes take 235ms (p99)'
              description: >-
                Check the log's write latency (rustfs_metadata_log_write_duration_seconds), follower lag and the load.
                See docs/reference/tune.md
  - name: the log's disk is slow on one node
    interval: 10s
    input_series:
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="a", le="0.1"}', values: '0+90x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="a", le="0.25"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="a", le="+Inf"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="b", le="0.1"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="b", le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - eval_time: 330s
        alertname: MetadataSlowLog
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: "The log disk on a takes 235ms per write (p99)"
              description: >-
                Every write waits for the disks of a majority. A leader whose disk stalls steps down.
                See docs/reference/tune.md
  - name: leaders come and go
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_leader_changes_total{job="rustfs-metadata", instance="a"}', values: '1 1 3 5 7 7 7 7 7 7 7 7 7 7 7 7 7 7 7'}
    alert_rule_test:
      - {eval_time: 2m, alertname: MetadataLeaderChanges}
      - eval_time: 5m
        alertname: MetadataLeaderChanges
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a has seen 7 leaders in ten minutes
              description: >-
                Elections are caused by lost connections, process pauses and slow disks.
                See docs/reference/tune.md
      - {eval_time: 18m, alertname: MetadataLeaderChanges}
  - name: a node restarts itself
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_self_restarts_total{job="rustfs-metadata", instance="a"}', values: '0x4 1x40'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MetadataSelfRestarts}
      - eval_time: 5m
        alertname: MetadataSelfRestarts
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a has restarted itself
              description: >-
                It ran out of disk space or file descriptors, took part in a promotion, or is a reader that had to join again.
                The log shows the cause.
                See docs/troubleshooting/nodes.md#when-storage-fails
      - {eval_time: 36m, alertname: MetadataSelfRestarts}
  - name: bodies are missing for long
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_bodies_missing{job="rustfs-metadata", instance="a"}', values: '0 3x40'}
      - {series: 'rustfs_metadata_bodies_missing{job="rustfs-metadata", instance="joining"}', values: '0 900-10x40'}
      - {series: 'rustfs_metadata_bodies_repaired_total{job="rustfs-metadata", instance="joining"}', values: '0+10x41'}
    alert_rule_test:
      - {eval_time: 30m, alertname: MetadataBodiesMissing}
      - eval_time: 31m
        alertname: MetadataBodiesMissing
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a lacks 3 object bodies
              description: >-
                Repair is not making progress. Meanwhile the node reads these bodies from peers and does not count towards their quorum.
                See docs/troubleshooting/nodes.md#other-problems-in-a-cluster
  - name: orphaned bodies are held back
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_bodies_held{job="rustfs-metadata", instance="a"}', values: '0 40x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataBodiesHeld}
      - eval_time: 6m
        alertname: MetadataBodiesHeld
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a is holding back 40 orphaned bodies
              description: >-
                The node's metadata may not belong with these bodies. They are kept until an operator decides what to do.
                See docs/troubleshooting/lose-a-disk.md#orphaned-bodies-are-held-back
  - name: many S3 requests have wrong keys, whichever way they are wrong
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="a", error="InvalidAccessKeyId", operation="GetObject"}', values: '0x10 0+6x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="a", error="SignatureDoesNotMatch", operation="GetObject"}', values: '0x10 0+3x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="a", error="InvalidClientTokenId", operation="Unknown"}', values: '0x10 0+3x20'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="a", error="NoSuchKey", operation="GetObject"}', values: '0+1000x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: MetadataWrongKeys}
      - eval_time: 25m
        alertname: MetadataWrongKeys
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a has rejected 120 requests with invalid keys in ten minutes
              description: >-
                Someone is guessing keys, or a client has an old key. The log shows the address and access key (S3 or gRPC authentication refused).
                See docs/troubleshooting/requests.md#failed-authentication
  - name: wrong keys by gRPC count alone, and together with those by S3
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_grpc_calls_total{job="rustfs-metadata", instance="a", status="unauthenticated"}', values: '0+12x30'}
      - {series: 'rustfs_metadata_grpc_calls_total{job="rustfs-metadata", instance="b", status="unauthenticated"}', values: '0+6x30'}
      - {series: 'rustfs_metadata_s3_requests_total{job="rustfs-metadata", instance="b", error="InvalidAccessKeyId", operation="GetObject"}', values: '0+6x30'}
      - {series: 'rustfs_metadata_grpc_calls_total{job="rustfs-metadata", instance="c", status="ok"}', values: '0+1000x30'}
    alert_rule_test:
      - eval_time: 25m
        alertname: MetadataWrongKeys
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a has rejected 120 requests with invalid keys in ten minutes
              description: >-
                Someone is guessing keys, or a client has an old key. The log shows the address and access key (S3 or gRPC authentication refused).
                See docs/troubleshooting/requests.md#failed-authentication
          - exp_labels: {job: rustfs-metadata, instance: b, severity: warning}
            exp_annotations:
              summary: Node b has rejected 120 requests with invalid keys in ten minutes
              description: >-
                Someone is guessing keys, or a client has an old key. The log shows the address and access key (S3 or gRPC authentication refused).
                See docs/troubleshooting/requests.md#failed-authentication
  - name: strangers knock at the port of the peers
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_peer_handshakes_failed_total{job="rustfs-metadata", instance="a"}', values: '0+1x10 10+3x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: MetadataPeerStrangers}
      - eval_time: 25m
        alertname: MetadataPeerStrangers
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: 30 connections to the peer port of a have failed to authenticate in ten minutes
              description: >-
                Someone is trying to break in, or a node has the wrong secret. The log shows the addresses. Only nodes should reach this port.
                See docs/troubleshooting/requests.md#failed-authentication
  - name: a webhook takes no events
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_notifications_delay_seconds{job="rustfs-metadata", instance="a", target="hook"}', values: '0 0 0+300x40'}
      - {series: 'rustfs_metadata_notifications_history_used_ratio{job="rustfs-metadata", instance="a", target="hook"}', values: '0 0 0+0.03125x40'}
    alert_rule_test:
      - {eval_time: 15m, alertname: MetadataNotificationsDelayed}
      - eval_time: 25m
        alertname: MetadataNotificationsDelayed
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, target: hook, severity: warning}
            exp_annotations:
              summary: The webhook hook has not accepted events for 15m 0s
              description: >-
                Events are waiting for delivery. The leader logs the reason (A notification target is not accepting events).
                See docs/troubleshooting/background.md#a-webhook-is-not-accepting-events
      - {eval_time: 90m, alertname: MetadataNotificationsExpiring}
      - eval_time: 110m
        alertname: MetadataNotificationsExpiring
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, target: hook, severity: critical}
            exp_annotations:
              summary: Events for the webhook hook have used 62.5% of their retention
              description: >-
                At 100% the oldest events expire and are never delivered. Fix the webhook, or remove it from the configuration.
                See docs/troubleshooting/background.md#a-webhook-is-not-accepting-events
  - name: a webhook has missed events
    interval: 5m
    input_series:
      - {series: 'rustfs_metadata_notifications_gaps_total{job="rustfs-metadata", instance="a", target="hook"}', values: '0 0 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MetadataNotificationsLost}
      - eval_time: 10m
        alertname: MetadataNotificationsLost
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, target: hook, severity: critical}
            exp_annotations:
              summary: The webhook hook has missed events
              description: >-
                The events expired before the webhook accepted them. Compare its data with a listing of the buckets.
                See docs/troubleshooting/background.md#a-webhook-is-not-accepting-events
  - name: either limit of a quota counts from 90%
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_quota_limit_bytes{job="rustfs-metadata", instance="a", scope="bucket", name="photos"}', values: '100x20'}
      - {series: 'rustfs_metadata_quota_used_bytes{job="rustfs-metadata", instance="a", scope="bucket", name="photos"}', values: '89x9 90x10'}
      - {series: 'rustfs_metadata_quota_limit_bytes{job="rustfs-metadata", instance="a", scope="account", name="alice"}', values: '100x20'}
      - {series: 'rustfs_metadata_quota_used_bytes{job="rustfs-metadata", instance="a", scope="account", name="alice"}', values: '1x20'}
      - {series: 'rustfs_metadata_quota_limit_objects{job="rustfs-metadata", instance="a", scope="account", name="alice"}', values: '10x20'}
      - {series: 'rustfs_metadata_quota_used_objects{job="rustfs-metadata", instance="a", scope="account", name="alice"}', values: '8x9 9x10'}
    alert_rule_test:
      - {eval_time: 14m, alertname: MetadataQuotaNearlyFull}
      - eval_time: 15m
        alertname: MetadataQuotaNearlyFull
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, scope: bucket, name: photos, severity: warning}
            exp_annotations:
              summary: The quota of bucket photos is at least 90% used
              description: >-
                Writes fail once it is full. Raise the limit, or delete objects, old versions and unfinished uploads.
                See docs/troubleshooting/free-space.md#a-quota-is-nearly-full
          - exp_labels: {job: rustfs-metadata, scope: account, name: alice, severity: warning}
            exp_annotations:
              summary: The quota of account alice is at least 90% used
              description: >-
                Writes fail once it is full. Raise the limit, or delete objects, old versions and unfinished uploads.
                See docs/troubleshooting/free-space.md#a-quota-is-nearly-full
  - name: so does either use of an allowance
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_quota_allowance_bytes{job="rustfs-metadata", instance="a", scope="account", name="alice"}', values: '100x20'}
      - {series: 'rustfs_metadata_quota_used_metadata_bytes{job="rustfs-metadata", instance="a", scope="account", name="alice"}', values: '89x9 90x10'}
      - {series: 'rustfs_metadata_quota_allowance_bytes{job="rustfs-metadata", instance="a", scope="account", name="bob"}', values: '100x20'}
      - {series: 'rustfs_metadata_quota_used_request_bytes{job="rustfs-metadata", instance="a", scope="account", name="bob"}', values: '89x9 90x10'}
    alert_rule_test:
      - {eval_time: 14m, alertname: MetadataQuotaNearlyFull}
    promql_expr_test:
      - expr: count(ALERTS{alertname="MetadataQuotaNearlyFull", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: "{}", value: 2}]
  - name: an account nears a limit, requests wait for memory, and work on parts piles up
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_account_limit{job="rustfs-metadata", instance="a", account="alice", resource="leases"}', values: '100x80'}
      - {series: 'rustfs_metadata_account_used{job="rustfs-metadata", instance="a", account="alice", resource="leases"}', values: '89x9 90x70'}
      - {series: 'rustfs_metadata_client_memory_waiting_requests{job="rustfs-metadata", instance="a"}', values: '0x9 1x70'}
      - {series: 'rustfs_metadata_part_tasks{job="rustfs-metadata", instance="a"}', values: '99x9 100x70'}
    alert_rule_test:
      - {eval_time: 14m, alertname: MetadataAccountNearLimit}
      - eval_time: 15m
        alertname: MetadataAccountNearLimit
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, account: alice, resource: leases, severity: warning}
            exp_annotations:
              summary: Account alice has used at least 90% of its leases
              description: >-
                Its requests for more fail once the limit is reached.
                See docs/troubleshooting/free-space.md#an-account-is-near-a-limit
      - {eval_time: 24m, alertname: MetadataClientMemoryShort}
      - eval_time: 25m
        alertname: MetadataClientMemoryShort
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Requests keep waiting for memory on a
              description: >-
                An account has used up its share. Look for slow clients, or raise s3.limits.max_buffer_bytes.
                See docs/reference/tune.md
      - {eval_time: 69m, alertname: MetadataPartTasksBehind}
      - eval_time: 70m
        alertname: MetadataPartTasksBehind
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: Background work on parts is behind
              description: >-
                The space of deleted objects is freed late. Check the leader's log and load.
                See docs/guide/monitor.md#prometheus
  - name: a clock jumps
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_lifecycle_clock_gap_seconds{job="rustfs-metadata", instance="a"}', values: '2x9 86400x10'}
    alert_rule_test:
      - {eval_time: 14m, alertname: MetadataClockInDoubt}
      - eval_time: 15m
        alertname: MetadataClockInDoubt
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: The clock of a is in doubt
              description: >-
                Objects expire late and retentions last longer until the clock is fixed or confirmed.
                See docs/troubleshooting/expiry.md#a-clock-is-wrong
  - name: encryption keys are unavailable for more than a moment
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_encryption_keys_unavailable{job="rustfs-metadata", instance="a"}', values: '1 0 1 1 1'}
    alert_rule_test:
      - {eval_time: 3m, alertname: MetadataEncryptionKeysUnavailable}
      - eval_time: 4m
        alertname: MetadataEncryptionKeysUnavailable
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: critical}
            exp_annotations:
              summary: Node a cannot use some encryption keys
              description: >-
                Requests that need these keys fail. `rustfs-admin encryption status` names the cause.
                See docs/troubleshooting/keys.md#encrypted-objects-cannot-be-read
