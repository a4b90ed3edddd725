# Tests the alerts about quotas with `promtool test rules`. "1x3" is four samples of 1.
rule_files:
  - ../../../cluster-config/prometheus/alerts.yml
evaluation_interval: 1m

tests:
  - name: a quota that fills up, one that blocks its queues on purpose, and a node with an outdated state
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 0x10 }
      - { series: 'raftqueue_quota_used{raftqueue_cluster="a", instance="a1", quota="b-*", resource="bytes"}', values: 800 900x5 995x2 10 }
      - { series: 'raftqueue_quota_limit{raftqueue_cluster="a", instance="a1", quota="b-*", resource="bytes"}', values: 1000x10 }
      - { series: 'raftqueue_quota_used{raftqueue_cluster="a", instance="a1", quota="b-*", resource="queues"}', values: 1x10 }
      - { series: 'raftqueue_quota_limit{raftqueue_cluster="a", instance="a1", quota="b-*", resource="queues"}', values: 10x10 }
      - { series: 'raftqueue_quota_used{raftqueue_cluster="a", instance="a1", quota="old", resource="bytes"}', values: 500x10 }
      - { series: 'raftqueue_quota_limit{raftqueue_cluster="a", instance="a1", quota="old", resource="bytes"}', values: 0x10 }
      - { series: 'raftqueue_quota_used{raftqueue_cluster="a", instance="a2", quota="b-*", resource="bytes"}', values: 1000x10 }
      - { series: 'raftqueue_quota_limit{raftqueue_cluster="a", instance="a2", quota="b-*", resource="bytes"}', values: 1000x10 }
    alert_rule_test:
      - { alertname: RaftQueueQuotaNearlyFull, eval_time: 5m, exp_alerts: [] }
      - alertname: RaftQueueQuotaNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, quota: b-*, resource: bytes }
            exp_annotations:
              summary: Quota b-* of cluster a uses 90% of its bytes.
              runbook: docs/operations/runbooks.md#18-a-quota-is-running-out
      - { alertname: RaftQueueQuotaFull, eval_time: 8m, exp_alerts: [] }
      - alertname: RaftQueueQuotaFull
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a, quota: b-*, resource: bytes }
            exp_annotations:
              summary: Quota b-* of cluster a has no room for more bytes.
              runbook: docs/operations/runbooks.md#18-a-quota-is-running-out
      - { alertname: RaftQueueQuotaNearlyFull, eval_time: 10m, exp_alerts: [] }
      - { alertname: RaftQueueQuotaFull, eval_time: 10m, exp_alerts: [] }

  - name: follow-up jobs that wait for ten minutes, and others that wait briefly
    interval: 1m
    input_series:
      - { series: 'raftqueue_deferred_outcomes_total{raftqueue_cluster="a", instance="a1", shard="0"}', values: 0+60x10 600x5 }
      - { series: 'raftqueue_deferred_outcomes_total{raftqueue_cluster="b", instance="b1", shard="0"}', values: 0 30x15 }
    alert_rule_test:
      - { alertname: RaftQueueJobsCannotFinish, eval_time: 5m, exp_alerts: [] }
      - alertname: RaftQueueJobsCannotFinish
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a }
            exp_annotations:
              summary: Jobs of cluster a cannot finish until an operator makes room for their follow-up jobs.
              runbook: docs/operations/runbooks.md#18-a-quota-is-running-out
      - { alertname: RaftQueueJobsCannotFinish, eval_time: 14m, exp_alerts: [] }
