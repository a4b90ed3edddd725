# Scrapes one RaftQueue cluster and loads the alert rules. See docs/operations/monitoring.md.
# Relative paths start at this file's directory.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

# Add one job for each cluster, because each cluster has its own token.
scrape_configs:
  - job_name: raftqueue-production
    scheme: https
    tls_config:
      ca_file: ca.crt
    authorization:
      # raftqueue tokens create prometheus --role metrics > raftqueue.token
      credentials_file: raftqueue.token
    static_configs:
      # List every node, not a load balancer.
      - targets: ["node1:8443", "node2:8443", "node3:8443"]
        labels:
          # The rules and the dashboard identify a cluster by this label, so its value must be unique.
          raftqueue_cluster: production
