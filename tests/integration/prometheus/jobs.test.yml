# Tests the alerts about queues and schedules, with `promtool test rules`. "1x3" is four samples of 1.
rule_files:
  - ../../../cluster-config/prometheus/alerts.yml
evaluation_interval: 1m

tests:
  - name: queue age
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b1"}', values: 1x10 }
      # Node b2 is cut off, so its state is outdated.
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b2"}', values: 0x10 }
      - { series: 'raftqueue_queue_oldest_ready_seconds{raftqueue_cluster="b", instance="b2", queue="mail"}', values: 9000x10 }
      - { series: 'raftqueue_queue_oldest_ready_seconds{raftqueue_cluster="b", instance="b1", queue="mail"}', values: 890x10 }
      # The queue is drained after seven minutes.
      - { series: 'raftqueue_queue_oldest_ready_seconds{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 960x6 stale }
      - { series: 'raftqueue_queue_oldest_ready_seconds{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 960x6 stale }
      - { series: 'raftqueue_queue_paused{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 0x10 }
      - { series: 'raftqueue_queue_paused{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 0x10 }
      - { series: 'raftqueue_queue_oldest_ready_seconds{raftqueue_cluster="a", instance="a1", queue="paused"}', values: 9000x10 }
      - { series: 'raftqueue_queue_paused{raftqueue_cluster="a", instance="a1", queue="paused"}', values: 1x10 }
    alert_rule_test:
      - { alertname: RaftQueueQueueDelayed, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueQueueDelayed
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: mail }
            exp_annotations:
              summary: A job in queue mail of cluster a has waited for 16m 0s.
              runbook: docs/operations/runbooks.md#8-jobs-wait-too-long
      - { alertname: RaftQueueQueueDelayed, eval_time: 7m, exp_alerts: [] }

  - name: blocked groups
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 0x10 }
      - { series: 'raftqueue_queue_paused{raftqueue_cluster="a", instance="a1", queue="paused"}', values: 1x10 }
      - series: 'raftqueue_queue_oldest_group_blocked_seconds{raftqueue_cluster="a", instance="a1", queue="orders"}'
        values: 3660x6 stale
      - series: 'raftqueue_queue_oldest_group_blocked_seconds{raftqueue_cluster="a", instance="a2", queue="orders"}'
        values: 9000x10
      - series: 'raftqueue_queue_oldest_group_blocked_seconds{raftqueue_cluster="a", instance="a1", queue="mail"}'
        values: 3590x10
      - series: 'raftqueue_queue_oldest_group_blocked_seconds{raftqueue_cluster="a", instance="a1", queue="paused"}'
        values: 9000x10
    alert_rule_test:
      - { alertname: RaftQueueGroupBlocked, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueGroupBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: orders }
            exp_annotations:
              summary: A job in queue orders of cluster a has waited for its group for 1h 1m 0s.
              runbook: docs/operations/runbooks.md#8-jobs-wait-too-long
      - { alertname: RaftQueueGroupBlocked, eval_time: 7m, exp_alerts: [] }

  - name: jobs that keep failing
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x45 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 0x45 }
      # All jobs wait in a long backoff, so no further attempt fails until they are retried.
      - { series: 'raftqueue_queue_failed_total{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 200x45 }
      - { series: 'raftqueue_queue_retrying_jobs{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 200x30 0x14 }
      - { series: 'raftqueue_queue_succeeded_total{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 0x30 200x14 }
      # Node a2 is cut off, so its state is outdated.
      - { series: 'raftqueue_queue_failed_total{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 200x45 }
      - { series: 'raftqueue_queue_retrying_jobs{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 200x45 }
      - { series: 'raftqueue_queue_succeeded_total{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 0x45 }
      # Jobs have only one attempt, so none is retrying.
      - { series: 'raftqueue_queue_failed_total{raftqueue_cluster="a", instance="a1", queue="once"}', values: 0+5x30 150x14 }
      - { series: 'raftqueue_queue_retrying_jobs{raftqueue_cluster="a", instance="a1", queue="once"}', values: 0x45 }
      - { series: 'raftqueue_queue_succeeded_total{raftqueue_cluster="a", instance="a1", queue="once"}', values: 0x30 5+5x14 }
      # A tenth of the attempts fail.
      - { series: 'raftqueue_queue_failed_total{raftqueue_cluster="a", instance="a1", queue="busy"}', values: 0+10x45 }
      - { series: 'raftqueue_queue_retrying_jobs{raftqueue_cluster="a", instance="a1", queue="busy"}', values: 50x45 }
      - { series: 'raftqueue_queue_succeeded_total{raftqueue_cluster="a", instance="a1", queue="busy"}', values: 0+90x45 }
      # An outage of two minutes ends by itself.
      - { series: 'raftqueue_queue_failed_total{raftqueue_cluster="a", instance="a1", queue="blip"}', values: 0 300 600x43 }
      - { series: 'raftqueue_queue_retrying_jobs{raftqueue_cluster="a", instance="a1", queue="blip"}', values: 0 100 100 0x42 }
      - { series: 'raftqueue_queue_succeeded_total{raftqueue_cluster="a", instance="a1", queue="blip"}', values: 0 0 0 100x42 }
    alert_rule_test:
      - { alertname: RaftQueueJobsFailing, eval_time: 15m, exp_alerts: [] }
      - alertname: RaftQueueJobsFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: mail }
            exp_annotations:
              summary: Jobs in queue mail of cluster a keep failing.
              runbook: docs/operations/runbooks.md#23-jobs-keep-failing
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: once }
            exp_annotations:
              summary: Jobs in queue once of cluster a keep failing.
              runbook: docs/operations/runbooks.md#23-jobs-keep-failing
      - { alertname: RaftQueueJobsFailing, eval_time: 40m, exp_alerts: [] }

  - name: dead jobs
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b1"}', values: 1x10 }
      # Node b2 is cut off, so its state is outdated.
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b2"}', values: 0x10 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="b", instance="b2", queue="mail", state="dead"}', values: 7x10 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="b", instance="b1", queue="mail", state="dead"}', values: 0x10 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="b", instance="b1", queue="mail", state="ready"}', values: 9x10 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a1", queue="mail", state="dead"}', values: 3x6 0 }
      - { series: 'raftqueue_queue_jobs{raftqueue_cluster="a", instance="a2", queue="mail", state="dead"}', values: 3x6 0 }
    alert_rule_test:
      - { alertname: RaftQueueDeadJobs, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueDeadJobs
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: mail }
            exp_annotations:
              summary: Queue mail of cluster a has 3 dead jobs.
              runbook: docs/operations/runbooks.md#9-a-bad-deployment
      - { alertname: RaftQueueDeadJobs, eval_time: 7m, exp_alerts: [] }

  - name: held groups
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      # Node a2 is cut off, so its state is outdated.
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 0x10 }
      - { series: 'raftqueue_queue_held_groups{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 3x6 0 }
      - { series: 'raftqueue_queue_held_groups{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 7x10 }
    alert_rule_test:
      - { alertname: RaftQueueGroupHeld, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueGroupHeld
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: mail }
            exp_annotations:
              summary: Queue mail of cluster a has 3 groups that wait at a dead job.
              runbook: docs/operations/runbooks.md#27-a-group-is-held
      - { alertname: RaftQueueGroupHeld, eval_time: 7m, exp_alerts: [] }

  - name: unread messages
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      # Node a2 is cut off, so its state is outdated.
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 0x10 }
      - { series: 'raftqueue_queue_jobs_with_unread_messages{raftqueue_cluster="a", instance="a1", queue="mail"}', values: 3x6 0 }
      - { series: 'raftqueue_queue_jobs_with_unread_messages{raftqueue_cluster="a", instance="a2", queue="mail"}', values: 7x10 }
    alert_rule_test:
      - { alertname: RaftQueueUnreadMessages, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueUnreadMessages
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, queue: mail }
            exp_annotations:
              summary: Queue mail of cluster a has 3 jobs that succeeded with unread messages.
              runbook: docs/operations/runbooks.md#28-jobs-have-unread-messages
      - { alertname: RaftQueueUnreadMessages, eval_time: 7m, exp_alerts: [] }

  - name: one removal of failed jobs, and a restart that resets the counter
    interval: 1m
    input_series:
      - { series: 'raftqueue_failed_jobs_removed_total{raftqueue_cluster="a", instance="a1", shard="0"}', values: 0x4 40x70 0x10 }
    alert_rule_test:
      - { alertname: RaftQueueFailedJobsRemoved, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueFailedJobsRemoved
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, raftqueue_cluster: a }
            exp_annotations:
              summary: Cluster a has removed old failed jobs to make room for new work.
              runbook: docs/operations/runbooks.md#29-failed-jobs-were-removed
      - { alertname: RaftQueueFailedJobsRemoved, eval_time: 66m, exp_alerts: [] }
      - { alertname: RaftQueueFailedJobsRemoved, eval_time: 80m, exp_alerts: [] }

  - name: a schedule that creates no jobs
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b1"}', values: 1x10 }
      # Node b2 is cut off, so its state is outdated.
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b2"}', values: 0x10 }
      - { series: 'raftqueue_schedule_overdue_seconds{raftqueue_cluster="b", instance="b2", shard="0"}', values: 9000x10 }
      - { series: 'raftqueue_schedule_overdue_seconds{raftqueue_cluster="b", instance="b1", shard="0"}', values: 3500x10 }
      - { series: 'raftqueue_schedule_overdue_seconds{raftqueue_cluster="a", instance="a1", shard="0"}', values: 7200x6 0 }
      # Node a2 has restarted and forgotten the skipped runs.
      - { series: 'raftqueue_schedule_overdue_seconds{raftqueue_cluster="a", instance="a2", shard="0"}', values: 0x10 }
    alert_rule_test:
      - { alertname: RaftQueueScheduleStopped, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueScheduleStopped
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: A schedule of cluster a has been overdue for 2h 0m 0s.
              runbook: docs/operations/runbooks.md#10-a-schedule-stopped-firing
      - { alertname: RaftQueueScheduleStopped, eval_time: 7m, exp_alerts: [] }

  - name: a backlog of timers
    interval: 1m
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a2"}', values: 1x10 }
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b1"}', values: 1x10 }
      # Node b2 is cut off, so its state is outdated.
      - { series: 'raftqueue_ready{raftqueue_cluster="b", instance="b2"}', values: 0x10 }
      - { series: 'raftqueue_timer_overdue_seconds{raftqueue_cluster="b", instance="b2", shard="0"}', values: 9000x10 }
      - { series: 'raftqueue_timer_overdue_seconds{raftqueue_cluster="b", instance="b1", shard="0"}', values: 290x10 }
      - { series: 'raftqueue_timer_overdue_seconds{raftqueue_cluster="a", instance="a1", shard="0"}', values: 360x6 0 }
    alert_rule_test:
      - { alertname: RaftQueueTimersOverdue, eval_time: 4m, exp_alerts: [] }
      - alertname: RaftQueueTimersOverdue
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: Scheduled jobs and schedules of cluster a are up to 6m 0s late.
              runbook: docs/operations/runbooks.md#11-timers-are-overdue
      - { alertname: RaftQueueTimersOverdue, eval_time: 7m, exp_alerts: [] }
