# Scrapes the nodes of deploy/compose.yaml. Requires Prometheus 2.42 or later.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [rules.yaml, relay_rules.yaml]
scrape_configs:
  # The rules and dashboards select all jobs whose names start with "notifier". Use one
  # job per installation, such as notifier-staging, and reserve the prefix for them.
  - job_name: notifier
    # notifier.key must contain only an API key with the metrics scope.
    authorization: {credentials_file: notifier.key}
    static_configs: [{targets: ["node1:8080", "node2:8080", "node3:8080"]}]
  # Scrape the -listen address of each "notifier relay" in a job that has only relays and
  # lacks that prefix. The label app identifies a relay that has never started.
  # - {job_name: relay, static_configs: [{targets: ["relay1:9090"], labels: {app: notifier-relay}}]}
# In Alertmanager, route severity="page" to the on-call engineer and severity="ticket"
# to a queue for working hours.
