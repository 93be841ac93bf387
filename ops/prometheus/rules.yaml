# Alerts for rustfs-metadata. Prometheus: rule_files. The job is called rustfs-metadata; see docs/reference/monitoring.md.
groups:
  - name: rustfs-metadata
    rules:
      - alert: MetadataNoLeader
        expr: max by (job) (rustfs_metadata_has_leader{job="rustfs-metadata"}) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The cluster has no leader
          description: >-
            No responding node knows of a leader. Writes and linearizable reads fail until a majority of the voters reconnects.
            See docs/troubleshooting/lose-the-quorum.md

      # The quorum does not depend on learners: see MetadataLearnerDown.
      - alert: MetadataNodeDown
        expr: >-
          up{job="rustfs-metadata"} == 0
          unless on (job, instance) last_over_time(rustfs_metadata_raft_is_learner{job="rustfs-metadata"}[4d]) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} is not responding"
          description: >-
            Losing another node may break the quorum. Check that the process is running and that its disk and network work.
            See docs/troubleshooting/nodes.md

      - alert: MetadataNodeNotReady
        expr: rustfs_metadata_ready{job="rustfs-metadata"} == 0 unless rustfs_metadata_superseded{job="rustfs-metadata"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} is not ready"
          description: >-
            The node responds but is not serving requests. GET /metadata/status shows the reason.
            See docs/reference/monitoring.md#health-checks-and-status

      # The problems that are left out have alerts of their own.
      - alert: MetadataNodeUnhealthy
        expr: >-
          max by (job, node, problem)
          (rustfs_metadata_node_problem{job="rustfs-metadata", problem!~"silent|behind|stopped|no_leader|master_key_missing|disk_full"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.node }} is not healthy: {{ $labels.problem }}"
          description: >-
            Do not stop another node until this is resolved. rustfs-admin metadata status explains the problem.
            See docs/troubleshooting/nodes.md#a-member-is-not-healthy

      - alert: MetadataDiskFull
        expr: >-
          rustfs_metadata_disk_full{job="rustfs-metadata"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.disk }} on {{ $labels.instance }} is full"
          description: >-
            Some or all writes fail. Delete objects, or add space.
            See docs/troubleshooting/free-space.md

      - alert: MetadataDiskLow
        expr: >-
          rustfs_metadata_disk_low{job="rustfs-metadata"} == 1
          unless min_over_time(rustfs_metadata_disk_full{job="rustfs-metadata"}[1m]) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.disk }} on {{ $labels.instance }} is almost full"
          description: >-
            Delete objects, or add space, before writes fail.
            See docs/troubleshooting/free-space.md

      - alert: MetadataDiskFilling
        expr: >-
          predict_linear(rustfs_metadata_disk_free_bytes{job="rustfs-metadata"}[6h], 86400) < rustfs_metadata_disk_required_bytes{job="rustfs-metadata"}
          and rustfs_metadata_disk_free_bytes{job="rustfs-metadata"} < 0.4 * rustfs_metadata_disk_size_bytes{job="rustfs-metadata"}
          unless rustfs_metadata_disk_low{job="rustfs-metadata"} == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.disk }} on {{ $labels.instance }} will be full within a day"
          description: >-
            That is the trend of the last six hours. Find out what is growing, or add space.
            See docs/troubleshooting/free-space.md

      - alert: MetadataServerErrors
        expr: >-
          (sum by (job, instance) (increase(rustfs_metadata_s3_requests_total{job="rustfs-metadata", code=~"5..", code!="501"}[5m])) >= 5)
          / sum by (job, instance) (increase(rustfs_metadata_s3_requests_total{job="rustfs-metadata"}[5m])) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the S3 requests on {{ $labels.instance }} fail"
          description: >-
            The node's log has the causes.
            See docs/troubleshooting/requests.md#server-errors

      - alert: MetadataGRPCErrors
        expr: >-
          (sum by (job, instance) (increase(rustfs_metadata_grpc_calls_total{job="rustfs-metadata", status=~"unknown|internal|unavailable|dataLoss"}[5m])) >= 5)
          / sum by (job, instance) (increase(rustfs_metadata_grpc_calls_total{job="rustfs-metadata"}[5m])) > 0.01
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the gRPC calls on {{ $labels.instance }} fail"
          description: >-
            The node's log has the causes.
            See docs/troubleshooting/requests.md#server-errors

      - alert: MetadataMasterKeyMissing
        expr: rustfs_metadata_master_key_missing{job="rustfs-metadata"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} rejects all users"
          description: >-
            It lacks the master key that encrypts their secret keys. Keys from the configuration still work.
            See docs/troubleshooting/keys.md#users-are-rejected

      # Under load, a far voter always has many entries in flight.
      - alert: MetadataHighLag
        expr: >-
          rustfs_metadata_replication_lag_entries{job="rustfs-metadata"} > 1000
          unless rustfs_metadata_replication_lag_seconds{job="rustfs-metadata"} < 2
          unless on (job, instance, node) rustfs_metadata_node_info{job="rustfs-metadata", duty!="voter"}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }} is {{ $value }} entries behind"
          description: >-
            The node does not count towards the quorum for new writes until it catches up.
            See docs/reference/admin.md#check-the-status

      # A write at a far node takes up to two round trips.
      - alert: MetadataHighWriteLatency
        expr: >-
          histogram_quantile(0.99, sum by (job, le) (rate(rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata"}[1m])))
          > 0.1 + 2 * max by (job) (rustfs_metadata_site_round_trip_seconds{job="rustfs-metadata"}
            or 0 * rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", le="+Inf"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Writes take {{ $value | humanizeDuration }} (p99)"
          description: >-
            Check the log's write latency (rustfs_metadata_log_write_duration_seconds), follower lag and the load.
            See docs/reference/tune.md

      - alert: MetadataSlowLog
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata"}[1m]))) > 0.1
          unless on (job, instance) rustfs_metadata_raft_is_learner{job="rustfs-metadata"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The log disk on {{ $labels.instance }} takes {{ $value | humanizeDuration }} per write (p99)"
          description: >-
            Every write waits for the disks of a majority. A leader whose disk stalls steps down.
            See docs/reference/tune.md

      - alert: MetadataLeaderChanges
        expr: increase(rustfs_metadata_raft_leader_changes_total{job="rustfs-metadata"}[10m]) > 5
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has seen {{ $value | humanize }} leaders in ten minutes"
          description: >-
            Elections are caused by lost connections, process pauses and slow disks.
            See docs/reference/tune.md

      - alert: MetadataSelfRestarts
        expr: increase(rustfs_metadata_self_restarts_total{job="rustfs-metadata"}[30m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has restarted itself"
          description: >-
            It ran out of disk space or file descriptors, took part in a promotion, or is a reader that had to join again.
            The log shows the cause.
            See docs/troubleshooting/nodes.md#when-storage-fails

      - alert: MetadataSingleNodeDamaged
        expr: rustfs_metadata_single_node_damage{job="rustfs-metadata"} > 0
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} has found damage in its {{ $labels.part }}"
          description: >-
            A single node has no other copy. `rustfs-admin metadata verify --deep` shows what is affected.
            See docs/troubleshooting/damaged-store.md#a-single-node

      - alert: MetadataBodiesMissing
        expr: >-
          rustfs_metadata_bodies_missing{job="rustfs-metadata"} > 0
          unless (rustfs_metadata_bodies_missing < min_over_time(rustfs_metadata_bodies_missing[10m] offset 5m)
          and increase(rustfs_metadata_bodies_repaired_total[10m]) > 0)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} lacks {{ $value }} object bodies"
          description: >-
            Repair is not making progress. Meanwhile the node reads these bodies from peers and does not count towards their quorum.
            See docs/troubleshooting/nodes.md#other-problems-in-a-cluster

      - alert: MetadataBodiesHeld
        expr: rustfs_metadata_bodies_held{job="rustfs-metadata"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} is holding back {{ $value }} orphaned bodies"
          description: >-
            The node's metadata may not belong with these bodies. They are kept until an operator decides what to do.
            See docs/troubleshooting/lose-a-disk.md#orphaned-bodies-are-held-back

      - alert: MetadataNotificationsDelayed
        expr: rustfs_metadata_notifications_delay_seconds{job="rustfs-metadata"} > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The webhook {{ $labels.target }} has not accepted events for {{ $value | humanizeDuration }}"
          description: >-
            Events are waiting for delivery. The leader logs the reason (A notification target is not accepting events).
            See docs/troubleshooting/background.md#a-webhook-is-not-accepting-events

      - alert: MetadataNotificationsExpiring
        expr: >-
          rustfs_metadata_notifications_history_used_ratio{job="rustfs-metadata"} > 0.5
          and rustfs_metadata_notifications_delay_seconds{job="rustfs-metadata"} > 3600
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Events for the webhook {{ $labels.target }} have used {{ $value | humanizePercentage }} of their retention"
          description: >-
            At 100% the oldest events expire and are never delivered. Fix the webhook, or remove it from the configuration.
            See docs/troubleshooting/background.md#a-webhook-is-not-accepting-events

      - alert: MetadataNotificationsLost
        expr: increase(rustfs_metadata_notifications_gaps_total{job="rustfs-metadata"}[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "The webhook {{ $labels.target }} has missed events"
          description: >-
            The events expired before the webhook accepted them. Compare its data with a listing of the buckets.
            See docs/troubleshooting/background.md#a-webhook-is-not-accepting-events

      - alert: MetadataMirrorFailing
        expr: max by (job, mirror) (rustfs_metadata_mirror_failing{job="rustfs-metadata"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The mirror {{ $labels.mirror }} is failing"
          description: >-
            `rustfs-admin mirror status` shows the last error. The mirror catches up once you fix the cause.
            See docs/troubleshooting/background.md#a-mirror-is-failing-or-behind

      - alert: MetadataMirrorBehind
        expr: max by (job, mirror) (rustfs_metadata_mirror_lag_seconds{job="rustfs-metadata"}) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind"
          description: >-
            The copy lacks recent changes, or the first copy has not finished. Run `rustfs-admin mirror status`.
            See docs/troubleshooting/background.md#a-mirror-is-failing-or-behind

      - alert: MetadataMirrorStopped
        expr: max by (job, mirror) (rustfs_metadata_mirror_active{job="rustfs-metadata"}) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "No node is copying for the mirror {{ $labels.mirror }}"
          description: >-
            Only the leader copies. Check that there is one, and that its configuration has this mirror.
            See docs/troubleshooting/background.md#a-mirror-has-stopped

      - alert: MetadataMirrorSkipsKeys
        expr: max by (job, mirror) (rustfs_metadata_mirror_skipped_keys{job="rustfs-metadata"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The mirror {{ $labels.mirror }} cannot copy {{ $value }} of its keys"
          description: >-
            `rustfs-admin mirror status` names them, each with its reason.
            See docs/troubleshooting/background.md#a-mirror-skips-keys

      - alert: MetadataWrongKeys
        expr: >-
          sum by (job, instance) (
          increase(rustfs_metadata_s3_requests_total{job="rustfs-metadata", error=~"InvalidAccessKeyId|InvalidClientTokenId|SignatureDoesNotMatch"}[10m])
          or increase(rustfs_metadata_grpc_calls_total{job="rustfs-metadata", status="unauthenticated"}[10m])) > 100
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has rejected {{ $value | humanize }} requests with invalid keys in ten minutes"
          description: >-
            Someone is guessing keys, or a client has an old key. The log shows the address and access key (S3 or gRPC authentication refused).
            See docs/troubleshooting/requests.md#failed-authentication

      - alert: MetadataPeerStrangers
        expr: increase(rustfs_metadata_peer_handshakes_failed_total{job="rustfs-metadata"}[10m]) > 20
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} connections to the peer port of {{ $labels.instance }} have failed to authenticate in ten minutes"
          description: >-
            Someone is trying to break in, or a node has the wrong secret. The log shows the addresses. Only nodes should reach this port.
            See docs/troubleshooting/requests.md#failed-authentication

      - alert: MetadataQuotaNearlyFull
        expr: >-
          max by (job, scope, name) (
            rustfs_metadata_quota_used_bytes{job="rustfs-metadata"} >= 0.9 * rustfs_metadata_quota_limit_bytes{job="rustfs-metadata"}
            or rustfs_metadata_quota_used_objects{job="rustfs-metadata"} >= 0.9 * rustfs_metadata_quota_limit_objects{job="rustfs-metadata"}
            or rustfs_metadata_quota_used_metadata_bytes{job="rustfs-metadata"} >= 0.9 * rustfs_metadata_quota_allowance_bytes{job="rustfs-metadata"}
            or rustfs_metadata_quota_used_request_bytes{job="rustfs-metadata"} >= 0.9 * rustfs_metadata_quota_allowance_bytes{job="rustfs-metadata"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The quota of {{ $labels.scope }} {{ $labels.name }} is at least 90% used"
          description: >-
            Writes fail once it is full. Raise the limit, or delete objects, old versions and unfinished uploads.
            See docs/troubleshooting/free-space.md#a-quota-is-nearly-full

      - alert: MetadataBackupOverdue
        expr: min by (job) (rustfs_metadata_backup_age_seconds{job="rustfs-metadata"}) > 36 * 3600
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: There is no good backup from the last 36 hours
          description: >-
            Check the log of the backup job, or schedule one.
            See docs/guide/backup.md#check-the-last-good-backup

      - alert: MetadataBackupIncomplete
        expr: rustfs_metadata_backup_incomplete{job="rustfs-metadata"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has written an incomplete backup"
          description: >-
            It lacks objects that cannot be read, or its claim. The log of the backup job names them.
            See docs/troubleshooting/backups.md#incomplete-backups

      - alert: MetadataAccountNearLimit
        expr: >-
          max by (job, account, resource) (
            rustfs_metadata_account_used{job="rustfs-metadata"} >= 0.9 * rustfs_metadata_account_limit{job="rustfs-metadata"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Account {{ $labels.account }} has used at least 90% of its {{ $labels.resource }}"
          description: >-
            Its requests for more fail once the limit is reached.
            See docs/troubleshooting/free-space.md#an-account-is-near-a-limit

      - alert: MetadataClientMemoryShort
        expr: >-
          rustfs_metadata_client_memory_waiting_requests{job="rustfs-metadata"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Requests keep waiting for memory on {{ $labels.instance }}"
          description: >-
            An account has used up its share. Look for slow clients, or raise s3.limits.max_buffer_bytes.
            See docs/reference/tune.md

      - alert: MetadataPartTasksBehind
        expr: >-
          min by (job) (rustfs_metadata_part_tasks{job="rustfs-metadata"}) >= 100
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Background work on parts is behind"
          description: >-
            The space of deleted objects is freed late. Check the leader's log and load.
            See docs/guide/monitor.md#prometheus

      - alert: MetadataLifecycleStalled
        expr: >-
          (max by (job) (rustfs_metadata_lifecycle_buckets_pending{job="rustfs-metadata"}) > 0
            unless sum by (job) (increase(rustfs_metadata_lifecycle_scanned_total{job="rustfs-metadata"}[15m])) > 0
            or min by (job) (rustfs_metadata_lifecycle_oldest_pass_age_seconds{job="rustfs-metadata"}) > 2 * 86400)
          unless max by (job) (rustfs_metadata_lifecycle_paused{job="rustfs-metadata"}) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Lifecycle rules are not keeping up"
          description: >-
            A pass is due but makes no progress, or a bucket has not begun one for two days.
            See docs/troubleshooting/expiry.md#lifecycle-is-stalled

      - alert: MetadataLifecyclePaused
        expr: max by (job) (rustfs_metadata_lifecycle_paused{job="rustfs-metadata"}) == 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: "Lifecycle has been paused for six hours"
          description: >-
            Nothing expires until someone runs `rustfs-admin lifecycle resume`.
            See docs/troubleshooting/expiry.md#a-rule-was-a-mistake

      - alert: MetadataClockInDoubt
        expr: rustfs_metadata_lifecycle_clock_gap_seconds{job="rustfs-metadata"} > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is in doubt"
          description: >-
            Objects expire late and retentions last longer until the clock is fixed or confirmed.
            See docs/troubleshooting/expiry.md#a-clock-is-wrong

      - alert: MetadataEncryptionKeysUnavailable
        expr: rustfs_metadata_encryption_keys_unavailable{job="rustfs-metadata"} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} cannot use some encryption keys"
          description: >-
            Requests that need these keys fail. `rustfs-admin encryption status` names the cause.
            See docs/troubleshooting/keys.md#encrypted-objects-cannot-be-read

      # A busy queue is never empty, so the age of its oldest entry says more than its length.
      - alert: MetadataReleasedBodiesWaiting
        expr: max by (job, account, bucket) (rustfs_metadata_released_queue_age_seconds{job="rustfs-metadata"}) > 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Released bodies of {{ $labels.bucket }} have waited for more than a day"
          description: >-
            No program has acknowledged them, so the external store may be leaking space.
            See docs/troubleshooting/free-space.md#released-bodies-are-not-acknowledged

      - alert: MetadataOutsideStoreDown
        expr: rustfs_metadata_outside_up{job="rustfs-metadata"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} cannot use the outside store {{ $labels.store }}"
          description: >-
            Requests for its large objects fail. `rustfs-admin store list` names the cause.
            See docs/troubleshooting/outside-store.md#a-store-is-failing

      - alert: MetadataOutsideStoreErrors
        expr: >-
          rate(rustfs_metadata_outside_failures_total{job="rustfs-metadata"}[10m])
          > 0.05 * rate(rustfs_metadata_outside_requests_total{job="rustfs-metadata"}[10m])
          unless max_over_time(rustfs_metadata_outside_up{job="rustfs-metadata"}[2m]) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Over 5% of the requests from {{ $labels.instance }} to the outside store {{ $labels.store }} fail"
          description: >-
            Retries do not help. The node's log has the cause.
            See docs/troubleshooting/outside-store.md#a-store-is-failing

      - alert: MetadataOutsideStoreSlow
        expr: >-
          histogram_quantile(0.9, sum by (job, store, le)
          (rate(rustfs_metadata_outside_request_duration_seconds_bucket{job="rustfs-metadata", operation="get"}[5m]))) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The outside store {{ $labels.store }} is slow"
          description: >-
            A tenth of the reads wait more than a second for their first byte.
            See docs/troubleshooting/outside-store.md#a-store-is-failing

      - alert: MetadataOutsideDataLost
        expr: >-
          max by (job, store) (rustfs_metadata_outside_scrub_segments{job="rustfs-metadata", finding=~"missing|damaged"}) > 0
          or max by (job, store) (increase(rustfs_metadata_outside_corrupt_reads_total{job="rustfs-metadata"}[1h])) > 0
        labels:
          severity: critical
        annotations:
          summary: "The outside store {{ $labels.store }} has missing or damaged segments"
          description: >-
            Some objects or backups cannot be read. `rustfs-admin store scrub` lists them.
            See docs/troubleshooting/outside-store.md#segments-are-missing-or-damaged

      - alert: MetadataOutsideMovesStalled
        expr: >-
          max by (job) (rustfs_metadata_outside_moves_failing{job="rustfs-metadata"}) > 0
          or (max by (job) (rustfs_metadata_outside_moves_pending{job="rustfs-metadata"}) > 0
            unless sum by (job) (increase(rustfs_metadata_outside_moved_total{job="rustfs-metadata"}[30m])) > 0)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Some bodies are not moving"
          description: >-
            They stay where they are. `rustfs-admin store list` on the leader names the cause.
            See docs/troubleshooting/outside-store.md#a-move-does-not-finish

      - alert: MetadataOutsideCollectionFailing
        expr: >-
          max by (job, store) (rustfs_metadata_outside_collection_failing{job="rustfs-metadata"}) == 1
          unless max by (job, store) (rustfs_metadata_outside_collection_stopped{job="rustfs-metadata"}) == 1
          unless max by (job, store) (rustfs_metadata_outside_unconfirmed_deletions{job="rustfs-metadata"}) > 0
        for: 3h
        labels:
          severity: warning
        annotations:
          summary: "Deleted bodies are not being removed from {{ $labels.store }}"
          description: >-
            `rustfs-admin store list` on the leader names the cause.
            See docs/troubleshooting/free-space.md#an-outside-store-frees-no-space

      - alert: MetadataOutsideMassDeletion
        expr: max by (job, store) (rustfs_metadata_outside_unconfirmed_deletions{job="rustfs-metadata"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "More than half of the outside store {{ $labels.store }} is due for deletion"
          description: >-
            Deletion has stopped. Find out why before you confirm it.
            See docs/troubleshooting/free-space.md#too-much-would-be-deleted

      - alert: MetadataOutsideLineageConflict
        expr: max by (job, store) (rustfs_metadata_outside_collection_stopped{job="rustfs-metadata"}) == 1
        labels:
          severity: critical
        annotations:
          summary: "Another history of this cluster has used the outside store {{ $labels.store }}"
          description: >-
            A data directory was cloned or rolled back, so deletion has stopped.
            See docs/troubleshooting/claims.md#a-data-directory-was-cloned-or-rolled-back

      - alert: MetadataSiteLag
        expr: >-
          max by (job, site) (rustfs_metadata_site_lag_seconds{job="rustfs-metadata"}
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1) > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Site {{ $labels.site }} is {{ $value | humanizeDuration }} behind"
          description: >-
            Promoting it now would lose the writes of that time. Check the link and the site's disks.
            See docs/reference/sites.md

      - alert: MetadataSiteCannotTakeOver
        expr: >-
          max by (job, site) (rustfs_metadata_site_can_take_over{job="rustfs-metadata"}
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1
          unless on (job, instance, site) rustfs_metadata_site_silent{job="rustfs-metadata"} == 1) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Site {{ $labels.site }} cannot take over"
          description: >-
            If the leader's site were lost now, this one could not serve everything. `rustfs-admin site status` says what it lacks.
            See docs/reference/takeover.md

      - alert: MetadataSiteSilent
        expr: >-
          max by (job, site) (rustfs_metadata_site_silent{job="rustfs-metadata"}
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Site {{ $labels.site }} is not responding"
          description: >-
            It receives no writes, and holds back upgrades and deletion from outside stores until it returns or is removed.
            See docs/reference/sites.md

      - alert: MetadataLearnerDown
        expr: >-
          max by (job, node, duty) (rustfs_metadata_node_info{job="rustfs-metadata", duty=~"spare|standby"}
          and on (job, instance, node) rustfs_metadata_node_problem{job="rustfs-metadata", problem="silent"} == 1
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1
          unless on (job, instance, site) rustfs_metadata_site_silent{job="rustfs-metadata"} == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }}, a {{ $labels.duty }}, is not responding"
          description: >-
            The quorum does not depend on it, but it cannot take over from a voter.
            See docs/troubleshooting/nodes.md

      - alert: MetadataNoSpare
        expr: >-
          max by (job, site) (rustfs_metadata_site_spares{job="rustfs-metadata"} == 0
          and rustfs_metadata_site_planned_voters{job="rustfs-metadata"} > 0
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1)
        for: 30m
        labels:
          severity: info
        annotations:
          summary: "Site {{ $labels.site }} has no healthy spare"
          description: >-
            The autopilot cannot replace a voter there. Join another member.
            See docs/reference/autopilot.md

      - alert: MetadataPlanNotMet
        expr: >-
          max by (job) (rustfs_metadata_autopilot_plan_unmet{job="rustfs-metadata"}
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The voters do not match the autopilot's plan"
          description: >-
            `rustfs-admin autopilot status` says what it is waiting for.
            See docs/reference/autopilot.md

      - alert: MetadataNodeSlow
        expr: >-
          max by (job, node) (rustfs_metadata_node_slow{job="rustfs-metadata"}
          and on (job, instance) rustfs_metadata_raft_is_leader{job="rustfs-metadata"} == 1) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }} is marked as slow"
          description: >-
            Its disk or processor was much slower than those of the other voters.
            See docs/reference/balance.md#slow-leaders

      - alert: MetadataCertificateExpiring
        expr: rustfs_metadata_certificate_expiring{job="rustfs-metadata"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.certificate }} certificate of node {{ $labels.instance }} is due for renewal"
          description: Check the job that renews it. See docs/reference/certificates.md#expiry

      - alert: MetadataCertificateExpiryImminent
        expr: >-
          rustfs_metadata_certificate_expiry_timestamp_seconds{job="rustfs-metadata"} - time() < 86400
          and rustfs_metadata_certificate_expiring{job="rustfs-metadata"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.certificate }} certificate of node {{ $labels.instance }} expires within a day, or has expired"
          description: New connections fail once it has expired. See docs/reference/certificates.md#expiry

      - alert: MetadataCertificateReloadFailing
        expr: rustfs_metadata_certificate_reload_failing{job="rustfs-metadata"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} cannot load its new {{ $labels.certificate }} certificate"
          description: Fix the files before the node restarts. See docs/reference/certificates.md#refused-files

      - alert: MetadataLogIncomplete
        expr: increase(rustfs_metadata_log_dropped_lines_total{job="rustfs-metadata"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has dropped lines of its log, which may include audit lines"
          description: >-
            The reader of its standard error is stuck or gone, or the disk is full. See docs/reference/monitoring.md#the-log

      - alert: MetadataAccessLogIncomplete
        expr: increase(rustfs_metadata_access_log_dropped_lines_total{job="rustfs-metadata"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} has dropped lines of its access log"
          description: >-
            The target is failing or too slow. `rustfs-admin worker list` on that node shows the cause.
            See docs/reference/audit.md#when-the-target-falls-behind

      - alert: MetadataWorkerStuck
        expr: rustfs_metadata_worker_stuck{job="rustfs-metadata"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The worker {{ $labels.worker }} on node {{ $labels.instance }} is stuck"
          description: >-
            `rustfs-admin worker list` on that node shows its last error.
            See docs/troubleshooting/background.md#a-worker-is-stuck

      - alert: MetadataTenantsThrottled
        expr: rate(rustfs_metadata_gate_throttled_requests_total{job="rustfs-metadata"}[2m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.instance }} is overloaded and throttles tenants"
          description: >-
            `rustfs-admin tenant list` on that node shows who gets SlowDown.
            See docs/reference/balance.md#tenants

      - alert: MetadataBodiesLost
        expr: max by (job) (rustfs_metadata_bodies_lost{job="rustfs-metadata"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} large bodies were lost in a promotion"
          description: >-
            Their objects cannot be read. Rejoin a node of the old site, or replace or delete the objects.
            See docs/troubleshooting/lost-bodies.md

      - alert: MetadataSuperseded
        expr: rustfs_metadata_superseded{job="rustfs-metadata"} == 1
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.instance }} belongs to a superseded cluster"
          description: >-
            Another cluster was chosen, and this node no longer serves. Move its clients, and follow the advice in its log.
            See docs/troubleshooting/promotion.md#superseded-nodes

      - alert: MetadataRivalCluster
        expr: max by (job) (rustfs_metadata_rival_clusters{job="rustfs-metadata"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "Two sites run as separate clusters"
          description: >-
            Both clusters accept writes, and their data is diverging. Keep one, and stop the nodes of the other.
            See docs/troubleshooting/promotion.md#if-both-sites-were-promoted
