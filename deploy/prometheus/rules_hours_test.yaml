# promtool test rules deploy/prometheus/rules_hours_test.yaml
#
# These tests span hours, so they evaluate the rules less often than rules_test.yaml.
rule_files: [rules.yaml]
evaluation_interval: 10m
tests:
  - name: "NotifierReceiptsStopped: an account that sends six messages per hour"
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x400'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="main", outcome="sent"}', values: '0+0.1x400'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="main"}', values: '0+0.1x10 1x389'}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 370m, exp_samples: []}
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 390m, exp_samples: [{labels: '{alertname="NotifierReceiptsStopped"}', value: 1}]}

  # Sending resumes at minute 417, and the first receipts take 15 minutes. They arrive at a
  # node that restarted during the night.
  - name: "NotifierReceiptsStopped: a quiet night, a restart, and an account without receipts"
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x480'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="main", outcome="sent"}', values: '0+10x20 200x395 700+500x63'}
      - {series: 'notifier_delivered_total{job="notifier", instance="b", channel="email", account="main"}', values: '0+10x20 200x199 stale 0x209 500+500x48'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x480'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="sms", account="main"}', values: '0x480'}
    promql_expr_test:
      - {expr: 'sum by (alertname) (count_over_time(ALERTS{alertstate="firing"}[480m]))', eval_time: 480m, exp_samples: []}

  - name: "NotifierPauseForgotten: fires after 12 hours"
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x755'}
      - {series: 'notifier_ready{job="notifier", instance="a"}', values: '1x755'}
      - {series: 'notifier_pauses{job="notifier", instance="a", cause="operator"}', values: '0x4 1x800'}
      - {series: 'notifier_degraded{job="notifier", instance="a", part="paused"}', values: '0x4 1x800'}
    alert_rule_test:
      - {eval_time: 720m, alertname: NotifierPauseForgotten, exp_alerts: []}
      - eval_time: 730m
        alertname: NotifierPauseForgotten
        exp_alerts:
          - exp_labels: {job: notifier, severity: ticket}
            exp_annotations:
              summary: "notifier: a pause has been active for 12 hours"
              description: "Paused deliveries can expire unsent. Run \"notifier pauses\" to see who created the pause and why, and \"notifier resume\" to end it."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/on-call.md#notifierpauseforgotten"
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 730m, exp_samples: [
          {labels: '{alertname="NotifierPauseForgotten"}', value: 1}]}
