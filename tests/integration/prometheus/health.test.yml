# Tests the alerts about nodes that are slow or unstable, with `promtool test rules`. "0+2x3" is 0, 2, 4 and 6.
rule_files:
  - ../../../cluster-config/prometheus/alerts.yml
evaluation_interval: 1m

tests:
  - name: unhealthy nodes
    interval: 1m
    input_series:
      # Two nodes report the same problem, which is one alert.
      - series: 'raftqueue_member_problem{raftqueue_cluster="a", instance="a1", node_id="2", reason="disk_stalled"}'
        values: 1x8 0x6
      - series: 'raftqueue_member_problem{raftqueue_cluster="a", instance="a2", node_id="2", reason="disk_stalled"}'
        values: 1x8 0x6
      # This problem comes and goes.
      - series: 'raftqueue_member_problem{raftqueue_cluster="b", instance="b1", node_id="3", reason="silent"}'
        values: 1 0 0 1 0 0 1 0x7
      # This node catches up after a restart.
      - series: 'raftqueue_member_problem{raftqueue_cluster="c", instance="c1", node_id="1", reason="behind"}'
        values: 1 1 0x12
    alert_rule_test:
      - { alertname: RaftQueueNodeUnhealthy, eval_time: 4m, exp_alerts: [] }
      - { alertname: RaftQueueNodeUnhealthy, eval_time: 13m, exp_alerts: [] }
      - alertname: RaftQueueNodeUnhealthy
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, node_id: "2", reason: disk_stalled }
            exp_annotations:
              summary: Node 2 of cluster a is unhealthy (disk_stalled).
              runbook: docs/operations/runbooks.md#19-a-node-is-unhealthy
          - exp_labels: { severity: warning, raftqueue_cluster: b, node_id: "3", reason: silent }
            exp_annotations:
              summary: Node 3 of cluster b is unhealthy (silent).
              runbook: docs/operations/runbooks.md#19-a-node-is-unhealthy

  - name: slow syncs
    interval: 1m
    input_series:
      - series: 'raftqueue_log_fsync_duration_seconds_sum{raftqueue_cluster="a", instance="a1"}'
        values: 0+25x15 376+1x10
      - series: 'raftqueue_log_fsync_duration_seconds_count{raftqueue_cluster="a", instance="a1"}'
        values: 0+100x26
      # Node a2 is busy but fast, and node a3 is idle.
      - series: 'raftqueue_log_fsync_duration_seconds_sum{raftqueue_cluster="a", instance="a2"}'
        values: 0+50x26
      - series: 'raftqueue_log_fsync_duration_seconds_count{raftqueue_cluster="a", instance="a2"}'
        values: 0+10000x26
      - series: 'raftqueue_log_fsync_duration_seconds_sum{raftqueue_cluster="a", instance="a3"}'
        values: 5x26
      - series: 'raftqueue_log_fsync_duration_seconds_count{raftqueue_cluster="a", instance="a3"}'
        values: 5x26
    alert_rule_test:
      - { alertname: RaftQueueSlowFsync, eval_time: 9m, exp_alerts: [] }
      - { alertname: RaftQueueSlowFsync, eval_time: 22m, exp_alerts: [] }
      - alertname: RaftQueueSlowFsync
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: Node a1 of cluster a takes 250ms on average to sync its log.
              runbook: docs/operations/runbooks.md#20-the-disk-is-slow

  - name: leader changes
    interval: 1m
    input_series:
      - series: 'raftqueue_shard_leader_changes_total{raftqueue_cluster="a", instance="a1", shard="0"}'
        values: 0+1x25 25x15
      - series: 'raftqueue_shard_leader_changes_total{raftqueue_cluster="a", instance="a2", shard="0"}'
        values: 0+1x25 25x15
      # A rolling restart of five nodes, which also resets the counter.
      - series: 'raftqueue_shard_leader_changes_total{raftqueue_cluster="b", instance="b1", shard="0"}'
        values: 7 7 9 11 2 4 6x34
    alert_rule_test:
      - { alertname: RaftQueueFrequentLeaderChanges, eval_time: 18m, exp_alerts: [] }
      - { alertname: RaftQueueFrequentLeaderChanges, eval_time: 36m, exp_alerts: [] }
      - alertname: RaftQueueFrequentLeaderChanges
        eval_time: 22m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: The leader of a shard of cluster a changed 10 times in 10 minutes.
              runbook: docs/operations/runbooks.md#21-the-leader-changes-frequently

  - name: reconnections
    interval: 1m
    input_series:
      - series: 'raftqueue_peer_reconnections_total{raftqueue_cluster="a", instance="a1", node_id="2"}'
        values: 0+20x20 400x15
      # A single burst.
      - series: 'raftqueue_peer_reconnections_total{raftqueue_cluster="a", instance="a1", node_id="3"}'
        values: 0 30x35
    alert_rule_test:
      - { alertname: RaftQueueFrequentReconnections, eval_time: 10m, exp_alerts: [] }
      - { alertname: RaftQueueFrequentReconnections, eval_time: 32m, exp_alerts: [] }
      - alertname: RaftQueueFrequentReconnections
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1, node_id: "2" }
            exp_annotations:
              summary: Node a1 of cluster a keeps losing its connection to node 2.
              runbook: docs/operations/runbooks.md#22-nodes-reconnect-frequently

  - name: overload
    interval: 1m
    input_series:
      - series: 'raftqueue_overloaded{raftqueue_cluster="a", instance="a1"}'
        values: 1x8 0x5
    alert_rule_test:
      - { alertname: RaftQueueOverloaded, eval_time: 4m, exp_alerts: [] }
      - { alertname: RaftQueueOverloaded, eval_time: 11m, exp_alerts: [] }
      - alertname: RaftQueueOverloaded
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: Node a1 of cluster a is overloaded and rejects requests.
              runbook: docs/operations/runbooks.md#24-a-node-is-overloaded

  - name: cluster time is a year ahead of one clock, behind another, and within a minute of the third
    interval: 1m
    input_series:
      - series: 'raftqueue_cluster_time_offset_seconds{raftqueue_cluster="a", instance="a1"}'
        values: 0x2 31536000x3 0x3
      - series: 'raftqueue_cluster_time_offset_seconds{raftqueue_cluster="a", instance="a2"}'
        values: 0x2 -61x3 0x3
      - series: 'raftqueue_cluster_time_offset_seconds{raftqueue_cluster="a", instance="a3"}'
        values: 59x10
    alert_rule_test:
      - { alertname: RaftQueueClusterTimeWrong, eval_time: 3m, exp_alerts: [] }
      - { alertname: RaftQueueClusterTimeWrong, eval_time: 8m, exp_alerts: [] }
      - alertname: RaftQueueClusterTimeWrong
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: The time of cluster a is over a minute from the clock of node a1.
              runbook: docs/operations/runbooks.md#26-cluster-time-is-wrong
          - exp_labels: { severity: critical, raftqueue_cluster: a, instance: a2 }
            exp_annotations:
              summary: The time of cluster a is over a minute from the clock of node a2.
              runbook: docs/operations/runbooks.md#26-cluster-time-is-wrong

  - name: a node finds peers of another cluster
    interval: 1m
    input_series:
      - series: 'raftqueue_other_cluster_nodes{raftqueue_cluster="a", instance="a3"}'
        values: 0x2 2x3 0x3
    alert_rule_test:
      - { alertname: RaftQueueOtherCluster, eval_time: 2m, exp_alerts: [] }
      - { alertname: RaftQueueOtherCluster, eval_time: 8m, exp_alerts: [] }
      - alertname: RaftQueueOtherCluster
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a, instance: a3 }
            exp_annotations:
              summary: Node a3 of cluster a has peers in another cluster.
              runbook: docs/operations/runbooks.md#25-a-node-belongs-to-another-cluster
