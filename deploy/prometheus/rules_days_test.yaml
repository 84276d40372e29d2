# promtool test rules deploy/prometheus/rules_days_test.yaml
#
# These tests span more than a day, so they evaluate the rules once an hour.
rule_files: [rules.yaml]
evaluation_interval: 1h
group_eval_order: [notifier-history, notifier]
tests:
  - name: "NotifierReputationAtRisk: complaints about a campaign arrive on the next, quiet day"
    interval: 5m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x324'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="news", outcome="sent"}', values: '0 100000+1x323'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="news", kind="complaint"}', values: '0 40x239 41+0.1x83'}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[27h]))', eval_time: 27h, exp_samples: []}
