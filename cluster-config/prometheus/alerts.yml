# Alert rules for RaftQueue, for Prometheus 2 and 3. Every target needs the label raftqueue_cluster, as in prometheus.yml.
# The annotation "runbook" is a path in the RaftQueue repository. The tests are in tests/integration/prometheus.
groups:
  - name: raftqueue-cluster
    rules:
      - alert: RaftQueueNodeDown
        expr: up{raftqueue_cluster!=""} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} cannot be scraped.
          runbook: docs/operations/runbooks.md#1-a-node-is-down

      - alert: RaftQueueClusterDown
        expr: max by (raftqueue_cluster) (up{raftqueue_cluster!=""}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node of cluster {{ $labels.raftqueue_cluster }} can be scraped.
          runbook: docs/operations/runbooks.md#2-the-cluster-is-down

      # Followers report their leader too, so this alert does not fire if only the scrape of the leader fails.
      - alert: RaftQueueNoLeader
        expr: count by (raftqueue_cluster) (max by (raftqueue_cluster, shard) (raftqueue_shard_has_leader) == 0)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.raftqueue_cluster }} has no leader for {{ $value }} of its shards.
          runbook: docs/operations/runbooks.md#3-there-is-no-leader

      # The value is the number of healthy voters beyond a majority. It is the leader's count or, if no leader is scraped,
      # the highest count of any node. A cluster with one voter has no redundancy to lose.
      - alert: RaftQueueRedundancyLost
        expr: |
          min by (raftqueue_cluster) (
            max by (raftqueue_cluster, shard) (
              raftqueue_shard_voters_reachable - (floor(raftqueue_shard_voters / 2) + 1)
              and raftqueue_shard_voters > 1
              and (raftqueue_shard_leader == 1 or on (raftqueue_cluster, shard) raftqueue_shard_leader)
            )
          ) < 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.raftqueue_cluster }} cannot tolerate another failure.
          runbook: docs/operations/runbooks.md#4-redundancy-is-lost

      - alert: RaftQueueVoterUnreachable
        expr: max by (raftqueue_cluster) (raftqueue_shard_voters - raftqueue_shard_voters_reachable) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A node of cluster {{ $labels.raftqueue_cluster }} finds {{ $value }} of the voters unreachable or unhealthy.
          runbook: docs/operations/runbooks.md#4-redundancy-is-lost

      - alert: RaftQueueNodeNotReady
        expr: raftqueue_ready == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} is running but not ready.
          runbook: docs/operations/runbooks.md#5-a-node-is-not-ready

      # The average keeps the alert active while a problem comes and goes. A state in doubt has its own alert.
      - alert: RaftQueueNodeUnhealthy
        expr: |
          max by (raftqueue_cluster, node_id, reason) (
            avg_over_time(raftqueue_member_problem{reason!="state_unconfirmed"}[3m])
          ) > 0.2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.node_id }} of cluster {{ $labels.raftqueue_cluster }} is unhealthy ({{ $labels.reason }}).
          runbook: docs/operations/runbooks.md#19-a-node-is-unhealthy

      # A sync that never returns is not measured. RaftQueueNodeUnhealthy covers that case.
      - alert: RaftQueueSlowFsync
        expr: rate(raftqueue_log_fsync_duration_seconds_sum[5m]) / rate(raftqueue_log_fsync_duration_seconds_count[5m]) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} takes {{ $value | humanizeDuration }} on average to sync its log.
          runbook: docs/operations/runbooks.md#20-the-disk-is-slow

      # These two wait for longer than their range, so that a single burst, such as a rolling restart, does not fire them.
      - alert: RaftQueueFrequentLeaderChanges
        expr: max by (raftqueue_cluster) (increase(raftqueue_shard_leader_changes_total[10m])) > 3
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The leader of a shard of cluster {{ $labels.raftqueue_cluster }} changed {{ $value | printf "%.0f" }} times in 10 minutes.
          runbook: docs/operations/runbooks.md#21-the-leader-changes-frequently

      - alert: RaftQueueFrequentReconnections
        expr: increase(raftqueue_peer_reconnections_total[10m]) > 3
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} keeps losing its connection to node {{ $labels.node_id }}.
          runbook: docs/operations/runbooks.md#22-nodes-reconnect-frequently

      - alert: RaftQueueOverloaded
        expr: raftqueue_overloaded == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} is overloaded and rejects requests.
          runbook: docs/operations/runbooks.md#24-a-node-is-overloaded

      - alert: RaftQueueOtherCluster
        expr: raftqueue_other_cluster_nodes > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} has peers in another cluster.
          runbook: docs/operations/runbooks.md#25-a-node-belongs-to-another-cluster

      - alert: RaftQueueClusterTimeWrong
        expr: abs(raftqueue_cluster_time_offset_seconds) > 60
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The time of cluster {{ $labels.raftqueue_cluster }} is over a minute from the clock of node {{ $labels.instance }}.
          runbook: docs/operations/runbooks.md#26-cluster-time-is-wrong

      - alert: RaftQueueStateInDoubt
        expr: max without (shard) (raftqueue_shard_in_doubt) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The state of node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} is in doubt.
          runbook: docs/operations/runbooks.md#6-the-state-is-in-doubt

      - alert: RaftQueueDiskLow
        expr: raftqueue_disk_free_bytes / raftqueue_disk_size_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} has {{ $value | humanizePercentage }} of its disk left.
          runbook: docs/operations/runbooks.md#7-disk-space-is-low

      - alert: RaftQueueDiskFull
        expr: raftqueue_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} is full.
          runbook: docs/operations/runbooks.md#7-disk-space-is-low

      # These two cover every bound at which a node refuses work, except for the disk, which has the alerts above.
      - alert: RaftQueueCapacityLow
        expr: max by (raftqueue_cluster, bound) (raftqueue_capacity_used{bound!="disk_bytes"} / raftqueue_capacity_limit) > 0.8
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Cluster {{ $labels.raftqueue_cluster }} uses {{ $value | humanizePercentage }} of its limit on {{ $labels.bound }}.
          runbook: docs/operations/runbooks.md#16-capacity-is-running-out

      # A single refusal keeps the metric at 1 for a minute, which is too short to fire this alert.
      - alert: RaftQueueCapacityReached
        expr: max by (raftqueue_cluster, bound) (raftqueue_capacity_reached{bound!="disk_bytes"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.raftqueue_cluster }} has reached its limit on {{ $labels.bound }} and rejects work.
          runbook: docs/operations/runbooks.md#16-capacity-is-running-out

  # Every node reports these metrics from its own state, which may be outdated unless the node is ready.
  - name: raftqueue-jobs
    rules:
      - alert: RaftQueueQueueDelayed
        expr: |
          max by (raftqueue_cluster, queue) (
            raftqueue_queue_oldest_ready_seconds
            unless raftqueue_queue_paused == 1
            and ignoring (queue) raftqueue_ready == 1
          ) > 15 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job in queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} has waited for {{ $value | humanizeDuration }}.
          runbook: docs/operations/runbooks.md#8-jobs-wait-too-long

      - alert: RaftQueueGroupBlocked
        expr: |
          max by (raftqueue_cluster, queue) (
            raftqueue_queue_oldest_group_blocked_seconds
            unless raftqueue_queue_paused == 1
            and ignoring (queue) raftqueue_ready == 1
          ) > 60 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job in queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} has waited for its group for {{ $value | humanizeDuration }}.
          runbook: docs/operations/runbooks.md#8-jobs-wait-too-long

      # A limit of 0 blocks queues on purpose, so it fires neither of these two alerts.
      - alert: RaftQueueQuotaNearlyFull
        expr: |
          max by (raftqueue_cluster, quota, resource) (
            raftqueue_quota_used / (raftqueue_quota_limit > 0)
            and ignoring (quota, resource) raftqueue_ready == 1
          ) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Quota {{ $labels.quota }} of cluster {{ $labels.raftqueue_cluster }} uses {{ $value | humanizePercentage }} of its {{ $labels.resource }}.
          runbook: docs/operations/runbooks.md#18-a-quota-is-running-out

      # A job that does not fit is rejected, so the bytes usually stop just below the limit.
      - alert: RaftQueueQuotaFull
        expr: |
          max by (raftqueue_cluster, quota, resource) (
            raftqueue_quota_used / (raftqueue_quota_limit > 0)
            and ignoring (quota, resource) raftqueue_ready == 1
          ) > 0.99
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Quota {{ $labels.quota }} of cluster {{ $labels.raftqueue_cluster }} has no room for more {{ $labels.resource }}.
          runbook: docs/operations/runbooks.md#18-a-quota-is-running-out

      # Workers repeat a deferred call every second, so the counter rises for as long as a job waits.
      - alert: RaftQueueJobsCannotFinish
        expr: sum by (raftqueue_cluster) (rate(raftqueue_deferred_outcomes_total[3m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Jobs of cluster {{ $labels.raftqueue_cluster }} cannot finish until an operator makes room for their follow-up jobs.
          runbook: docs/operations/runbooks.md#18-a-quota-is-running-out

      - alert: RaftQueueQueueNearlyFull
        expr: |
          max by (raftqueue_cluster, queue) (
            sum without (state) (raftqueue_queue_jobs{state=~"scheduled|ready|leased|blocked"}) / raftqueue_queue_max_jobs
            and ignoring (queue) raftqueue_ready == 1
          ) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} holds {{ $value | humanizePercentage }} of its maxJobs.
          runbook: docs/operations/runbooks.md#17-a-queue-is-nearly-full

      # Jobs in a long backoff rarely fail, so they count too. "for" exceeds the range, so that a short outage does not fire it.
      - alert: RaftQueueJobsFailing
        expr: |
          max by (raftqueue_cluster, queue) (
            increase(raftqueue_queue_failed_total[10m]) + raftqueue_queue_retrying_jobs
              > increase(raftqueue_queue_succeeded_total[10m])
            and ignoring (queue) raftqueue_ready == 1
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Jobs in queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} keep failing.
          runbook: docs/operations/runbooks.md#23-jobs-keep-failing

      - alert: RaftQueueDeadJobs
        expr: |
          max by (raftqueue_cluster, queue) (
            raftqueue_queue_jobs{state="dead"} and ignoring (queue, state) raftqueue_ready == 1
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} has {{ $value }} dead jobs.
          runbook: docs/operations/runbooks.md#9-a-bad-deployment

      - alert: RaftQueueGroupHeld
        expr: max by (raftqueue_cluster, queue) (raftqueue_queue_held_groups and ignoring (queue) raftqueue_ready == 1) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} has {{ $value }} groups that wait at a dead job.
          runbook: docs/operations/runbooks.md#27-a-group-is-held

      - alert: RaftQueueUnreadMessages
        expr: |
          max by (raftqueue_cluster, queue) (
            raftqueue_queue_jobs_with_unread_messages and ignoring (queue) raftqueue_ready == 1
          ) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Queue {{ $labels.queue }} of cluster {{ $labels.raftqueue_cluster }} has {{ $value }} jobs that succeeded with unread messages.
          runbook: docs/operations/runbooks.md#28-jobs-have-unread-messages

      # A removal is brief and cannot be undone, so the alert fires at once and lasts for an hour.
      - alert: RaftQueueFailedJobsRemoved
        expr: sum by (raftqueue_cluster) (increase(raftqueue_failed_jobs_removed_total[1h])) > 0
        labels:
          severity: critical
        annotations:
          summary: Cluster {{ $labels.raftqueue_cluster }} has removed old failed jobs to make room for new work.
          runbook: docs/operations/runbooks.md#29-failed-jobs-were-removed

      - alert: RaftQueueScheduleStopped
        expr: max by (raftqueue_cluster) (raftqueue_schedule_overdue_seconds and ignoring (shard) raftqueue_ready == 1) > 60 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A schedule of cluster {{ $labels.raftqueue_cluster }} has been overdue for {{ $value | humanizeDuration }}.
          runbook: docs/operations/runbooks.md#10-a-schedule-stopped-firing

      - alert: RaftQueueTimersOverdue
        expr: max by (raftqueue_cluster) (raftqueue_timer_overdue_seconds and ignoring (shard) raftqueue_ready == 1) > 5 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Scheduled jobs and schedules of cluster {{ $labels.raftqueue_cluster }} are up to {{ $value | humanizeDuration }} late.
          runbook: docs/operations/runbooks.md#11-timers-are-overdue

  - name: raftqueue-maintenance
    rules:
      - alert: RaftQueueCertificateExpiring
        expr: raftqueue_https_certificate_expires_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
          certificate: https
        annotations:
          summary: The HTTPS certificate of node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} has {{ $value | humanizeDuration }} left.
          runbook: docs/operations/runbooks.md#12-a-certificate-expires-soon

      - alert: RaftQueueCertificateExpiring
        expr: raftqueue_peer_certificate_expires_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
          certificate: peer
        annotations:
          summary: The peer certificate of node {{ $labels.instance }} of cluster {{ $labels.raftqueue_cluster }} has {{ $value | humanizeDuration }} left.
          runbook: docs/operations/runbooks.md#12-a-certificate-expires-soon

      # A node forgets its last backup when it restarts, so the first line uses the history in Prometheus. The other lines
      # exclude clusters that were first scraped less than 26 hours ago, and those that are no longer targets.
      - alert: RaftQueueBackupOld
        expr: |
          max by (raftqueue_cluster) (max_over_time(raftqueue_backup_completed_timestamp_seconds[26h])) < time() - 26 * 3600
          and on (raftqueue_cluster) count_over_time(raftqueue_backup_completed_timestamp_seconds[1d] offset 26h)
          and on (raftqueue_cluster) (up or raftqueue_ready)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: No backup of cluster {{ $labels.raftqueue_cluster }} was seen in the last 26 hours.
          runbook: docs/operations/runbooks.md#13-there-is-no-recent-backup

      - alert: RaftQueueMixedReleases
        expr: count by (raftqueue_cluster) (count by (raftqueue_cluster, version) (raftqueue_build_info)) > 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: The nodes of cluster {{ $labels.raftqueue_cluster }} run {{ $value }} different releases.
          runbook: docs/operations/runbooks.md#14-an-upgrade-is-unfinished

      - alert: RaftQueueUpgradeUnfinished
        expr: max by (raftqueue_cluster) (raftqueue_cluster_version) < min by (raftqueue_cluster) (raftqueue_cluster_version_max)
        for: 3d
        labels:
          severity: info
        annotations:
          summary: Cluster {{ $labels.raftqueue_cluster }} still has cluster version {{ $value }}, although its nodes support a newer one.
          runbook: docs/operations/runbooks.md#14-an-upgrade-is-unfinished

      # A node that pushes its metrics has no series "up".
      - alert: RaftQueueTargetsMissing
        expr: absent(up{raftqueue_cluster!=""} or raftqueue_ready) or count(raftqueue_ready{raftqueue_cluster=""})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: No target has the label raftqueue_cluster, or a RaftQueue node lacks it.
          runbook: docs/operations/runbooks.md#15-targets-are-missing
