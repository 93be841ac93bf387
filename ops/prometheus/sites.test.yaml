# promtool test rules ops/prometheus/sites.test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: a site falls behind, briefly and then for good
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_site_lag_seconds{job="rustfs-metadata", instance="a", site="west"}', values: '0.1 30 0.1 30x9'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MetadataSiteLag}
      - eval_time: 6m
        alertname: MetadataSiteLag
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, site: west, severity: warning}
            exp_annotations:
              summary: Site west is 30s behind
              description: >-
                Promoting it now would lose the writes of that time. Check the link and the site's disks.
                See docs/reference/sites.md
  - name: a site that cannot take over is reported, unless it is silent
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_site_can_take_over{job="rustfs-metadata", instance="a", site="east"}', values: '1x9'}
      - {series: 'rustfs_metadata_site_can_take_over{job="rustfs-metadata", instance="a", site="west"}', values: '1 0x9'}
      - {series: 'rustfs_metadata_site_can_take_over{job="rustfs-metadata", instance="a", site="north"}', values: '0x9'}
      - {series: 'rustfs_metadata_site_silent{job="rustfs-metadata", instance="a", site="north"}', values: '1x9'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MetadataSiteCannotTakeOver}
      - eval_time: 7m
        alertname: MetadataSiteCannotTakeOver
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, site: west, severity: warning}
            exp_annotations:
              summary: Site west cannot take over
              description: >-
                If the leader's site were lost now, this one could not serve everything. `rustfs-admin site status` says what it lacks.
                See docs/reference/takeover.md
  - name: when a link is cut, only the leader's view counts
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="b"}', values: '0x99'}
      - {series: 'rustfs_metadata_site_silent{job="rustfs-metadata", instance="a", site="west"}', values: '0 0 1x9'}
      - {series: 'rustfs_metadata_site_silent{job="rustfs-metadata", instance="b", site="east"}', values: '0 0 1x9'}
    alert_rule_test:
      - {eval_time: 2m, alertname: MetadataSiteSilent}
      - eval_time: 5m
        alertname: MetadataSiteSilent
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, site: west, severity: critical}
            exp_annotations:
              summary: Site west is not responding
              description: >-
                It receives no writes, and holds back upgrades and deletion from outside stores until it returns or is removed.
                See docs/reference/sites.md
  - name: a silent spare is reported, but not a reader or each node of a silent site
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_site_silent{job="rustfs-metadata", instance="a", site="west"}', values: '1x9'}
      - {series: 'rustfs_metadata_node_info{job="rustfs-metadata", instance="a", node="4", duty="spare", site="east"}', values: '1x9'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="4", problem="silent"}', values: '1x9'}
      - {series: 'rustfs_metadata_node_info{job="rustfs-metadata", instance="a", node="5", duty="reader", site="east"}', values: '1x9'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="5", problem="silent"}', values: '1x9'}
      - {series: 'rustfs_metadata_node_info{job="rustfs-metadata", instance="a", node="6", duty="standby", site="west"}', values: '1x9'}
      - {series: 'rustfs_metadata_node_problem{job="rustfs-metadata", instance="a", node="6", problem="silent"}', values: '1x9'}
    alert_rule_test:
      - {eval_time: 3m, alertname: MetadataLearnerDown}
      - eval_time: 7m
        alertname: MetadataLearnerDown
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, node: 4, duty: spare, severity: warning}
            exp_annotations:
              summary: Node 4, a spare, is not responding
              description: >-
                The quorum does not depend on it, but it cannot take over from a voter.
                See docs/troubleshooting/nodes.md
  - name: the last spare is used up, and a site without planned voters needs none
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_site_spares{job="rustfs-metadata", instance="a", site="east"}', values: '1x9 0x50'}
      - {series: 'rustfs_metadata_site_planned_voters{job="rustfs-metadata", instance="a", site="east"}', values: '3x60'}
      - {series: 'rustfs_metadata_site_spares{job="rustfs-metadata", instance="a", site="west"}', values: '0x60'}
      - {series: 'rustfs_metadata_site_planned_voters{job="rustfs-metadata", instance="a", site="west"}', values: '0x60'}
    alert_rule_test:
      - {eval_time: 35m, alertname: MetadataNoSpare}
      - eval_time: 45m
        alertname: MetadataNoSpare
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, site: east, severity: info}
            exp_annotations:
              summary: Site east has no healthy spare
              description: >-
                The autopilot cannot replace a voter there. Join another member.
                See docs/reference/autopilot.md
  - name: a replacement in time is no alarm
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_autopilot_plan_unmet{job="rustfs-metadata", instance="a"}', values: '1x11 0 1x50'}
    alert_rule_test:
      - {eval_time: 35m, alertname: MetadataPlanNotMet}
      - eval_time: 50m
        alertname: MetadataPlanNotMet
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: warning}
            exp_annotations:
              summary: The voters do not match the autopilot's plan
              description: >-
                `rustfs-admin autopilot status` says what it is waiting for.
                See docs/reference/autopilot.md
  - name: a node is marked as slow
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_raft_is_leader{job="rustfs-metadata", instance="a"}', values: '1x99'}
      - {series: 'rustfs_metadata_node_slow{job="rustfs-metadata", instance="a", node="2"}', values: '0 0 1x9'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MetadataNodeSlow}
      - eval_time: 5m
        alertname: MetadataNodeSlow
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, node: 2, severity: warning}
            exp_annotations:
              summary: Node 2 is marked as slow
              description: >-
                Its disk or processor was much slower than those of the other voters.
                See docs/reference/balance.md#slow-leaders
  - name: a burst is no alarm, but lasting overload is
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_gate_throttled_requests_total{job="rustfs-metadata", instance="a"}', values: '0 500x14 600+100x20'}
    alert_rule_test:
      - {eval_time: 12m, alertname: MetadataTenantsThrottled}
      - eval_time: 30m
        alertname: MetadataTenantsThrottled
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: warning}
            exp_annotations:
              summary: Node a is overloaded and throttles tenants
              description: >-
                `rustfs-admin tenant list` on that node shows who gets SlowDown.
                See docs/reference/balance.md#tenants
  - name: lost bodies are reported once, until they are healed
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_bodies_lost{job="rustfs-metadata", instance="a"}', values: '7 7 0'}
      - {series: 'rustfs_metadata_bodies_lost{job="rustfs-metadata", instance="b"}', values: '7 7 0'}
    alert_rule_test:
      - {eval_time: 2m, alertname: MetadataBodiesLost}
      - eval_time: 1m
        alertname: MetadataBodiesLost
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: critical}
            exp_annotations:
              summary: 7 large bodies were lost in a promotion
              description: >-
                Their objects cannot be read. Rejoin a node of the old site, or replace or delete the objects.
                See docs/troubleshooting/lost-bodies.md
  - name: a node learns that it is superseded
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_superseded{job="rustfs-metadata", instance="a"}', values: '0 1x9'}
      - {series: 'rustfs_metadata_ready{job="rustfs-metadata", instance="a"}', values: '1 0x9'}
    alert_rule_test:
      - {eval_time: 0m, alertname: MetadataSuperseded}
      - eval_time: 1m
        alertname: MetadataSuperseded
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, instance: a, severity: critical}
            exp_annotations:
              summary: Node a belongs to a superseded cluster
              description: >-
                Another cluster was chosen, and this node no longer serves. Move its clients, and follow the advice in its log.
                See docs/troubleshooting/promotion.md#superseded-nodes
      - {eval_time: 8m, alertname: MetadataNodeNotReady}
  - name: a learner that is down does not threaten the quorum, unless it had become a voter
    interval: 1m
    input_series:
      - {series: 'up{job="rustfs-metadata", instance="a"}', values: '1 1 0x20'}
      - {series: 'rustfs_metadata_raft_is_learner{job="rustfs-metadata", instance="a"}', values: '1 1 stale'}
      - {series: 'up{job="rustfs-metadata", instance="b"}', values: '1 1 0x20'}
      - {series: 'rustfs_metadata_raft_is_learner{job="rustfs-metadata", instance="b"}', values: '1 0 stale'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="MetadataNodeDown", instance="b"}', value: 1}]
  - name: only a voter that is behind in time lags
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_node_info{job="rustfs-metadata", instance="a", node="2", duty="voter"}', values: '1x20'}
      - {series: 'rustfs_metadata_replication_lag_entries{job="rustfs-metadata", instance="a", node="2"}', values: '5000x20'}
      - {series: 'rustfs_metadata_replication_lag_seconds{job="rustfs-metadata", instance="a", node="2"}', values: '0.2x20'}
      - {series: 'rustfs_metadata_node_info{job="rustfs-metadata", instance="a", node="3", duty="voter"}', values: '1x20'}
      - {series: 'rustfs_metadata_replication_lag_entries{job="rustfs-metadata", instance="a", node="3"}', values: '5000x20'}
      - {series: 'rustfs_metadata_replication_lag_seconds{job="rustfs-metadata", instance="a", node="3"}', values: '9x20'}
      - {series: 'rustfs_metadata_node_info{job="rustfs-metadata", instance="a", node="4", duty="reader"}', values: '1x20'}
      - {series: 'rustfs_metadata_replication_lag_entries{job="rustfs-metadata", instance="a", node="4"}', values: '5000x20'}
      - {series: 'rustfs_metadata_replication_lag_seconds{job="rustfs-metadata", instance="a", node="4"}', values: '9x20'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="MetadataHighLag", node="3"}', value: 1}]
  - name: neither the distance between sites nor a learner's disk counts as slowness
    interval: 20s
    input_series:
      - {series: 'rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", instance="a", le="0.1"}', values: '0x60'}
      - {series: 'rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", instance="a", le="0.25"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_write_latency_seconds_bucket{job="rustfs-metadata", instance="a", le="+Inf"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_site_round_trip_seconds{job="rustfs-metadata", instance="a", site="west"}', values: '0.08x60'}
      - {series: 'rustfs_metadata_raft_is_learner{job="rustfs-metadata", instance="a"}', values: '1x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="a", le="0.1"}', values: '0x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="a", le="0.25"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="a", le="+Inf"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="b", le="0.1"}', values: '0x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="b", le="0.25"}', values: '0+100x60'}
      - {series: 'rustfs_metadata_log_write_duration_seconds_bucket{job="rustfs-metadata", instance="b", le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="MetadataSlowLog", instance="b"}', value: 1}]
  - name: two promoted sites find each other
    interval: 1m
    input_series:
      - {series: 'rustfs_metadata_rival_clusters{job="rustfs-metadata", instance="a"}', values: '0 1'}
    alert_rule_test:
      - {eval_time: 0m, alertname: MetadataRivalCluster}
      - eval_time: 1m
        alertname: MetadataRivalCluster
        exp_alerts:
          - exp_labels: {job: rustfs-metadata, severity: critical}
            exp_annotations:
              summary: Two sites run as separate clusters
              description: >-
                Both clusters accept writes, and their data is diverging. Keep one, and stop the nodes of the other.
                See docs/troubleshooting/promotion.md#if-both-sites-were-promoted
