# Tests the alerts that take hours or days to fire, with `promtool test rules`. "1x3" is four samples of 1.
rule_files:
  - ../../../cluster-config/prometheus/alerts.yml
evaluation_interval: 1h

tests:
  - name: certificates
    interval: 1h
    input_series:
      # These expire after 14 days and 1 hour, and are renewed after 4 hours.
      - { series: 'raftqueue_https_certificate_expires_timestamp_seconds{raftqueue_cluster="a", instance="a1"}', values: 1213200x3 9000000 }
      - { series: 'raftqueue_peer_certificate_expires_timestamp_seconds{raftqueue_cluster="a", instance="a1"}', values: 1213200x3 9000000 }
      - { series: 'raftqueue_https_certificate_expires_timestamp_seconds{raftqueue_cluster="a", instance="a2"}', values: 9000000x4 }
      - { series: 'raftqueue_peer_certificate_expires_timestamp_seconds{raftqueue_cluster="a", instance="a2"}', values: 9000000x4 }
    alert_rule_test:
      - { alertname: RaftQueueCertificateExpiring, eval_time: 1h, exp_alerts: [] }
      - alertname: RaftQueueCertificateExpiring
        eval_time: 3h
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1, certificate: https }
            exp_annotations:
              summary: The HTTPS certificate of node a1 of cluster a has 13d 22h 0m 0s left.
              runbook: docs/operations/runbooks.md#12-a-certificate-expires-soon
          - exp_labels: { severity: warning, raftqueue_cluster: a, instance: a1, certificate: peer }
            exp_annotations:
              summary: The peer certificate of node a1 of cluster a has 13d 22h 0m 0s left.
              runbook: docs/operations/runbooks.md#12-a-certificate-expires-soon
      - { alertname: RaftQueueCertificateExpiring, eval_time: 4h, exp_alerts: [] }

  - name: backups
    interval: 1h
    input_series:
      # Node a1 sends a backup after 10 hours and restarts 2 hours later. Node a2 sends the next one after 40 hours.
      - { series: 'up{raftqueue_cluster="a", instance="a1"}', values: 1x40 }
      - { series: 'raftqueue_backup_completed_timestamp_seconds{raftqueue_cluster="a", instance="a1"}', values: 0x9 36000x1 0x28 }
      - { series: 'raftqueue_backup_completed_timestamp_seconds{raftqueue_cluster="a", instance="a2"}', values: 0x39 144000 }
      # Cluster b has no backup until hour 30.
      - { series: 'up{raftqueue_cluster="b", instance="b1"}', values: 1x40 }
      - { series: 'raftqueue_backup_completed_timestamp_seconds{raftqueue_cluster="b", instance="b1"}', values: 0x29 108000x10 }
      # Cluster c is first scraped after 20 hours, and cluster d is retired after 10 hours.
      - { series: 'up{raftqueue_cluster="c", instance="c1"}', values: _x20 1x20 }
      - { series: 'raftqueue_backup_completed_timestamp_seconds{raftqueue_cluster="c", instance="c1"}', values: _x20 0x20 }
      - { series: 'up{raftqueue_cluster="d", instance="d1"}', values: 1x9 }
      - { series: 'raftqueue_backup_completed_timestamp_seconds{raftqueue_cluster="d", instance="d1"}', values: 0x9 }
    alert_rule_test:
      - { alertname: RaftQueueBackupOld, eval_time: 25h, exp_alerts: [] }
      - alertname: RaftQueueBackupOld
        eval_time: 29h
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: b }
            exp_annotations:
              summary: No backup of cluster b was seen in the last 26 hours.
              runbook: docs/operations/runbooks.md#13-there-is-no-recent-backup
      - { alertname: RaftQueueBackupOld, eval_time: 36h, exp_alerts: [] }
      - alertname: RaftQueueBackupOld
        eval_time: 38h
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: No backup of cluster a was seen in the last 26 hours.
              runbook: docs/operations/runbooks.md#13-there-is-no-recent-backup
      - { alertname: RaftQueueBackupOld, eval_time: 40h, exp_alerts: [] }

  - name: mixed releases
    interval: 1h
    input_series:
      - { series: 'raftqueue_build_info{raftqueue_cluster="a", instance="a1", version="1.1.0"}', values: 1x7 }
      - { series: 'raftqueue_build_info{raftqueue_cluster="a", instance="a2", version="1.0.0"}', values: 1x6 }
      - { series: 'raftqueue_build_info{raftqueue_cluster="a", instance="a2", version="1.1.0"}', values: _x7 1 }
      - { series: 'raftqueue_build_info{raftqueue_cluster="b", instance="b1", version="0.9.0"}', values: 1x7 }
      - { series: 'raftqueue_build_info{raftqueue_cluster="b", instance="b2", version="0.9.0"}', values: 1x7 }
    alert_rule_test:
      - { alertname: RaftQueueMixedReleases, eval_time: 5h, exp_alerts: [] }
      - alertname: RaftQueueMixedReleases
        eval_time: 6h
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: The nodes of cluster a run 2 different releases.
              runbook: docs/operations/runbooks.md#14-an-upgrade-is-unfinished
      - { alertname: RaftQueueMixedReleases, eval_time: 7h, exp_alerts: [] }

  - name: a cluster version that was not raised
    interval: 1h
    input_series:
      - { series: 'raftqueue_cluster_version{raftqueue_cluster="a", instance="a1"}', values: 1x72 2 }
      - { series: 'raftqueue_cluster_version_max{raftqueue_cluster="a", instance="a1"}', values: 2x73 }
      # Node b2 does not support the newer version yet.
      - { series: 'raftqueue_cluster_version{raftqueue_cluster="b", instance="b1"}', values: 1x73 }
      - { series: 'raftqueue_cluster_version_max{raftqueue_cluster="b", instance="b1"}', values: 2x73 }
      - { series: 'raftqueue_cluster_version_max{raftqueue_cluster="b", instance="b2"}', values: 1x73 }
    alert_rule_test:
      - { alertname: RaftQueueUpgradeUnfinished, eval_time: 71h, exp_alerts: [] }
      - alertname: RaftQueueUpgradeUnfinished
        eval_time: 72h
        exp_alerts:
          - exp_labels: { severity: info, raftqueue_cluster: a }
            exp_annotations:
              summary: Cluster a still has cluster version 1, although its nodes support a newer one.
              runbook: docs/operations/runbooks.md#14-an-upgrade-is-unfinished
      - { alertname: RaftQueueUpgradeUnfinished, eval_time: 73h, exp_alerts: [] }

  - name: an application that pushes its metrics has no series "up"
    interval: 1h
    input_series:
      - { series: 'raftqueue_ready{raftqueue_cluster="a", instance="a1"}', values: 1x30 }
      - { series: 'raftqueue_backup_completed_timestamp_seconds{raftqueue_cluster="a", instance="a1"}', values: 0x30 }
    alert_rule_test:
      - { alertname: RaftQueueTargetsMissing, eval_time: 29h, exp_alerts: [] }
      - alertname: RaftQueueBackupOld
        eval_time: 29h
        exp_alerts:
          - exp_labels: { severity: warning, raftqueue_cluster: a }
            exp_annotations:
              summary: No backup of cluster a was seen in the last 26 hours.
              runbook: docs/operations/runbooks.md#13-there-is-no-recent-backup
