# promtool test rules deploy/prometheus/relay_rules_test.yaml
rule_files: [relay_rules.yaml]
evaluation_interval: 1m
tests:
  # The relay restarts at 20 minutes, and its source fails briefly at 40. Rows are held, and
  # an unrelated target is down.
  - name: a healthy relay
    interval: 1m
    input_series:
      - {series: 'up{job="relay", instance="a"}', values: '1x19 0 0 1x38'}
      - {series: 'up{job="shop", instance="b"}', values: '0x60'}
      - {series: 'notifier_relay_source_up{job="relay", instance="a"}', values: '1x19 stale stale 1x17 0 1x19'}
      - {series: 'notifier_relay_source_errors_total{job="relay", instance="a"}', values: '0x39 30x20'}
      - {series: 'notifier_relay_records_total{job="relay", instance="a", result="held"}', values: '0+5x60'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m, exp_samples: []}

  - name: failing relays
    interval: 1m
    input_series:
      - {series: 'notifier_relay_source_up{job="relay", instance="failing"}', values: '1x5 0x25'}
      - {series: 'notifier_relay_source_up{job="relay", instance="down"}', values: '1x5 stale'}
      - {series: 'up{job="relay", instance="down"}', values: '1x5 0x25'}
      - {series: 'notifier_relay_records_total{job="relay-blocked", result="pending"}', values: '0+1x30'}
      - {series: 'notifier_relay_source_errors_total{job="relay-kafka"}', values: '0+6x30'}
      - {series: 'notifier_relay_records_total{job="relay", result="dead"}', values: '0x5 1x25'}
    promql_expr_test:
      - {expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [
          {labels: '{alertname="NotifierRelayFailing", job="relay"}', value: 2},
          {labels: '{alertname="NotifierRelayRetrying", job="relay-blocked"}', value: 1},
          {labels: '{alertname="NotifierRelayRetrying", job="relay-kafka"}', value: 1},
          {labels: '{alertname="NotifierRelayDeadLetters", job="relay"}', value: 1}]}
