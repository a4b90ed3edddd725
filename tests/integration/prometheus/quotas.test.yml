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
