# Tests the alerts about the bounds at which work is refused, with `promtool test rules`. "1x3" is four samples of 1.
rule_files:
  - ../../../cluster-config/prometheus/alerts.yml
evaluation_interval: 1m

tests:
  - name: a state that fills up on all nodes, a single refusal and a full disk
    interval: 1m
    input_series:
      - { series: 'raftqueue_capacity_used{raftqueue_cluster="a", instance="a1", bound="state_bytes"}', values: 80 90x2 100x2 10 }
      - { series: 'raftqueue_capacity_limit{raftqueue_cluster="a", instance="a1", bound="state_bytes"}', values: 100x7 }
      - { series: 'raftqueue_capacity_reached{raftqueue_cluster="a", instance="a1", bound="state_bytes"}', values: 0x3 1x2 0 }
      - { series: 'raftqueue_capacity_used{raftqueue_cluster="a", instance="a2", bound="state_bytes"}', values: 80 85x2 100x2 10 }
      - { series: 'raftqueue_capacity_limit{raftqueue_cluster="a", instance="a2", bound="state_bytes"}', values: 100x7 }
      - { series: 'raftqueue_capacity_reached{raftqueue_cluster="a", instance="a2", bound="state_bytes"}', values: 0x3 1x2 0 }
      - { series: 'raftqueue_capacity_used{raftqueue_cluster="a", instance="a1", bound="connections"}', values: 10x7 }
      - { series: 'raftqueue_capacity_limit{raftqueue_cluster="a", instance="a1", bound="connections"}', values: 100x7 }
      - { series: 'raftqueue_capacity_reached{raftqueue_cluster="a", instance="a1", bound="connections"}', values: 0x4 1x1 0 }
      - { series: 'raftqueue_capacity_used{raftqueue_cluster="a", instance="a1", bound="disk_bytes"}', values: 100x7 }
      - { series: 'raftqueue_capacity_limit{raftqueue_cluster="a", instance="a1", bound="disk_bytes"}', values: 100x7 }
      - { series: 'raftqueue_capacity_reached{raftqueue_cluster="a", instance="a1", bound="disk_bytes"}', values: 1x7 }
    alert_rule_test:
      - { alertname: RaftQueueCapacityLow, eval_time: 2m, exp_alerts: [] }
      - alertname: RaftQueueCapacityLow
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, bound: state_bytes }
            exp_annotations:
              summary: Cluster a uses 90% of its limit on state_bytes.
              runbook: docs/operations/runbooks.md#16-capacity-is-running-out
      - { alertname: RaftQueueCapacityReached, eval_time: 5m, exp_alerts: [] }
      - alertname: RaftQueueCapacityReached
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a, bound: state_bytes }
            exp_annotations:
              summary: Cluster a has reached its limit on state_bytes and rejects work.
              runbook: docs/operations/runbooks.md#16-capacity-is-running-out
      - { alertname: RaftQueueCapacityLow, eval_time: 7m, exp_alerts: [] }
      - { alertname: RaftQueueCapacityReached, eval_time: 7m, exp_alerts: [] }

  - name: only unfinished jobs count toward maxJobs
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x5 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a1", queue="mail", state="ready"}', values: 5x5 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a1", queue="mail", state="leased"}', values: 4x5 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a1", queue="done", state="ready"}', values: 1x5 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a1", queue="done", state="succeeded"}', values: 50x5 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a1", queue="uncapped", state="ready"}', values: 50x5 }
      - { series: 'raftqueue_queue_max_jobs{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 10x5 }
      - { series: 'raftqueue_queue_max_jobs{raftqueue_cluster="a", instance="a1", queue="done"}', values: 10x5 }
    alert_rule_test:
      - { alertname: RaftQueueQueueNearlyFull, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueQueueNearlyFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: mail }
            exp_annotations:
              summary: Queue mail of cluster a holds 90% of its maxJobs.
              runbook: docs/operations/runbooks.md#17-a-queue-is-nearly-full
