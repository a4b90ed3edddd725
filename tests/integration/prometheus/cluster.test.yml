# Tests the alerts about nodes and consensus, with `promtool test rules`. "1x3" is four samples of 1.
rule_files:
  - ../../../cluster-config/prometheus/alerts.yml
evaluation_interval: 1m

tests:
  - name: nodes that cannot be scraped
    interval: 1m
    input_series:
      - { series: 'up{raftqueue_cluster="a", instance="a1"}', values: 0x5 1 }
      - { series: 'up{raftqueue_cluster="a", instance="a2"}', values: 1 0 1x4 }
      - { series: 'up{raftqueue_cluster="b", instance="b1"}', values: 1x2 0x3 }
      - { series: 'up{job="unrelated"}', values: 0x6 }
    alert_rule_test:
      - { alertname: RaftQueueNodeDown, eval_time: 1m, exp_alerts: [] }
      - alertname: RaftQueueNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: Node a1 of cluster a cannot be scraped.
              runbook: docs/operations/runbooks.md#1-a-node-is-down
      - alertname: RaftQueueNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: b, instance: b1 }
            exp_annotations:
              summary: Node b1 of cluster b cannot be scraped.
              runbook: docs/operations/runbooks.md#1-a-node-is-down
      - { alertname: RaftQueueClusterDown, eval_time: 3m, exp_alerts: [] }
      - alertname: RaftQueueClusterDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: b }
            exp_annotations:
              summary: No node of cluster b can be scraped.
              runbook: docs/operations/runbooks.md#2-the-cluster-is-down

  - name: shards without a leader
    interval: 1m
    input_series:
      # Shard 1 of cluster a has no leader for three minutes.
      - { series: 'raftqueue_shard_has_leader{raftqueue_cluster="a", instance="a1", shard="0"}', values: 1x3 }
      - { series: 'raftqueue_shard_has_leader{raftqueue_cluster="a", instance="a1", shard="1"}', values: 0x2 1 }
      - { series: 'raftqueue_shard_has_leader{raftqueue_cluster="a", instance="a2", shard="1"}', values: 0x2 1 }
      # Only one node of cluster b is cut off.
      - { series: 'raftqueue_shard_has_leader{raftqueue_cluster="b", instance="b1", shard="1"}', values: 0x3 }
      - { series: 'raftqueue_shard_has_leader{raftqueue_cluster="b", instance="b2", shard="1"}', values: 1x3 }
    alert_rule_test:
      - { alertname: RaftQueueNoLeader, eval_time: 0m, exp_alerts: [] }
      - alertname: RaftQueueNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a }
            exp_annotations:
              summary: Cluster a has no leader for 1 of its shards.
              runbook: docs/operations/runbooks.md#3-there-is-no-leader
      - { alertname: RaftQueueNoLeader, eval_time: 3m, exp_alerts: [] }

  - name: redundancy depends on the number of voters
    interval: 1m
    input_series:
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="one", instance="one1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="one", instance="one1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="one", instance="one1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="two", instance="two1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="two", instance="two1", shard="0"}', values: 2x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="two", instance="two1", shard="0"}', values: 2x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="three", instance="three1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="three", instance="three1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="three", instance="three1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="four", instance="four1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="four", instance="four1", shard="0"}', values: 4x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="four", instance="four1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="five", instance="five1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="five", instance="five1", shard="0"}', values: 5x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="five", instance="five1", shard="0"}', values: 4x12 }
      # Two of five voters are down, and return after 11 minutes.
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="a", instance="a1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="a", instance="a1", shard="0"}', values: 5x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="a", instance="a1", shard="0"}', values: 3x10 5x1 }
      # A voter restarts, which takes three minutes.
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="b", instance="b1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="b", instance="b1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="b", instance="b1", shard="0"}', values: 3 2x2 3x8 }
    alert_rule_test:
      - { alertname: RaftQueueRedundancyLost, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueRedundancyLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: two }
            exp_annotations:
              summary: Cluster two cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
          - exp_labels: { severity: critical, raftqueue_cluster: four }
            exp_annotations:
              summary: Cluster four cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
          - exp_labels: { severity: critical, raftqueue_cluster: a }
            exp_annotations:
              summary: Cluster a cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
      - alertname: RaftQueueRedundancyLost
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: two }
            exp_annotations:
              summary: Cluster two cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
          - exp_labels: { severity: critical, raftqueue_cluster: four }
            exp_annotations:
              summary: Cluster four cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
      - { alertname: RaftQueueVoterUnreachable, eval_time: 9m, exp_alerts: [] }
      - alertname: RaftQueueVoterUnreachable
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: four }
            exp_annotations:
              summary: A node of cluster four finds 1 of the voters unreachable or unhealthy.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
          - exp_labels: { severity: warning, raftqueue_cluster: five }
            exp_annotations:
              summary: A node of cluster five finds 1 of the voters unreachable or unhealthy.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: A node of cluster a finds 2 of the voters unreachable or unhealthy.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost

  - name: redundancy follows the leader's view
    interval: 1m
    input_series:
      # The leader of shard 1 does not reach a voter that a follower reaches.
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="a", instance="a1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="a", instance="a1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="a", instance="a1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="a", instance="a1", shard="1"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="a", instance="a1", shard="1"}', values: 3x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="a", instance="a1", shard="1"}', values: 2x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="a", instance="a2", shard="1"}', values: 0x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="a", instance="a2", shard="1"}', values: 3x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="a", instance="a2", shard="1"}', values: 3x12 }
      # One of five nodes is cut off.
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="b", instance="b1", shard="0"}', values: 1x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="b", instance="b1", shard="0"}', values: 5x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="b", instance="b1", shard="0"}', values: 4x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="b", instance="b2", shard="0"}', values: 0x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="b", instance="b2", shard="0"}', values: 5x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="b", instance="b2", shard="0"}', values: 1x12 }
      # The leaders of the remaining clusters are not scraped.
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="c", instance="c1", shard="0"}', values: 0x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="c", instance="c1", shard="0"}', values: 3x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="c", instance="c1", shard="0"}', values: 2x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="d", instance="d1", shard="0"}', values: 0x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="d", instance="d1", shard="0"}', values: 5x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="d", instance="d1", shard="0"}', values: 4x12 }
      - { series: 'raftqueue_shard_leader{raftqueue_cluster="d", instance="d2", shard="0"}', values: 0x12 }
      - { series: 'raftqueue_shard_voters{raftqueue_cluster="d", instance="d2", shard="0"}', values: 5x12 }
      - { series: 'raftqueue_shard_voters_reachable{raftqueue_cluster="d", instance="d2", shard="0"}', values: 1x12 }
    alert_rule_test:
      - alertname: RaftQueueRedundancyLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a }
            exp_annotations:
              summary: Cluster a cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost
          - exp_labels: { severity: critical, raftqueue_cluster: c }
            exp_annotations:
              summary: Cluster c cannot tolerate another failure.
              runbook: docs/operations/runbooks.md#4-redundancy-is-lost

  - name: nodes that do not serve requests
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 0x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 0x8 1x1 }
      - { series: 'raftqueue_shard_in_doubt{raftqueue_cluster="a", instance="a1", shard="0"}', values: 0x3 }
      - { series: 'raftqueue_shard_in_doubt{raftqueue_cluster="a", instance="a1", shard="1"}', values: 0 1x1 0 }
      - { series: 'raftqueue_shard_in_doubt{raftqueue_cluster="a", instance="a2", shard="1"}', values: 0x3 }
    alert_rule_test:
      - { alertname: RaftQueueNodeNotReady, eval_time: 9m, exp_alerts: [] }
      - alertname: RaftQueueNodeNotReady
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: Node a1 of cluster a is running but not ready.
              runbook: docs/operations/runbooks.md#5-a-node-is-not-ready
      - { alertname: RaftQueueStateInDoubt, eval_time: 1m, exp_alerts: [] }
      - alertname: RaftQueueStateInDoubt
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: The state of node a1 of cluster a is in doubt.
              runbook: docs/operations/runbooks.md#6-the-state-is-in-doubt
      - { alertname: RaftQueueStateInDoubt, eval_time: 3m, exp_alerts: [] }

  - name: disk space
    interval: 1m
    input_series:
      - { series: 'raftqueue_disk_size_bytes{raftqueue_cluster="a", instance="a1"}', values: 1000x10 }
      - { series: 'raftqueue_disk_free_bytes{raftqueue_cluster="a", instance="a1"}', values: 140x10 }
      - { series: 'raftqueue_disk_size_bytes{raftqueue_cluster="a", instance="a2"}', values: 500x10 }
      - { series: 'raftqueue_disk_free_bytes{raftqueue_cluster="a", instance="a2"}', values: 80x10 }
      - { series: 'raftqueue_disk_full{raftqueue_cluster="a", instance="a1"}', values: 0 1x1 0 }
      - { series: 'raftqueue_disk_full{raftqueue_cluster="a", instance="a2"}', values: 0x3 }
    alert_rule_test:
      - { alertname: RaftQueueDiskLow, eval_time: 9m, exp_alerts: [] }
      - alertname: RaftQueueDiskLow
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: Node a1 of cluster a has 14% of its disk left.
              runbook: docs/operations/runbooks.md#7-disk-space-is-low
      - { alertname: RaftQueueDiskFull, eval_time: 1m, exp_alerts: [] }
      - alertname: RaftQueueDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a, instance: a1 }
            exp_annotations:
              summary: The disk of node a1 of cluster a is full.
              runbook: docs/operations/runbooks.md#7-disk-space-is-low
      - { alertname: RaftQueueDiskFull, eval_time: 3m, exp_alerts: [] }

  - name: no targets
    interval: 1m
    input_series:
      - { series: 'up{job="unrelated"}', values: 1x10 }
    alert_rule_test:
      - { alertname: RaftQueueTargetsMissing, eval_time: 9m, exp_alerts: [] }
      - alertname: RaftQueueTargetsMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: No target has the label raftqueue_cluster, or a RaftQueue node lacks it.
              runbook: docs/operations/runbooks.md#15-targets-are-missing

  - name: a node without the cluster label
    interval: 1m
    input_series:
      - { series: 'up{raftqueue_cluster="a", instance="a1"}', values: 1x21 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x21 }
      - { series: 'raftqueue_ready{instance="b1"}', values: _x11 1x10 }
    alert_rule_test:
      - { alertname: RaftQueueTargetsMissing, eval_time: 10m, exp_alerts: [] }
      - alertname: RaftQueueTargetsMissing
        eval_time: 21m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: No target has the label raftqueue_cluster, or a RaftQueue node lacks it.
              runbook: docs/operations/runbooks.md#15-targets-are-missing
