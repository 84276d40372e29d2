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

  # The losses last from hour 48 to 56.
  - name: "NotifierReceiptsLow: a third of 600 emails per hour are lost, or 90% of 40"
    interval: 15m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x256'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="main", outcome="sent"}', values: '0 150+150x255'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="main"}', values: '0 150+150x191 28900+100x31 32150+150x31'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="small", outcome="sent"}', values: '0 10+10x255'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="small"}', values: '0 10+10x191 1921+1x31 1962+10x31'}
    alert_rule_test:
      - {eval_time: 50h, alertname: NotifierReceiptsLow, exp_alerts: []}
      - eval_time: 56h
        alertname: NotifierReceiptsLow
        exp_alerts:
          - exp_labels: {job: notifier, channel: email, account: main, severity: ticket}
            exp_annotations:
              summary: "notifier: confirmed deliveries of email.main were at 69.23% of their usual share over six hours"
              description: "Receipts have confirmed fewer messages than usual for hours. Look for a failing carrier, country or domain in the provider's console. After some days, this alert can clear without a fix."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreceiptslow"
          - exp_labels: {job: notifier, channel: email, account: small, severity: ticket}
            exp_annotations:
              summary: "notifier: confirmed deliveries of email.small were at 11.11% of their usual share over six hours"
              description: "Receipts have confirmed fewer messages than usual for hours. Look for a failing carrier, country or domain in the provider's console. After some days, this alert can clear without a fix."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreceiptslow"
      - {eval_time: 63h, alertname: NotifierReceiptsLow, exp_alerts: []}

  # From hour 48, fewer phones confirm an SMS for a night, the receipts of a campaign take three
  # hours, and a small account is unlucky. The last account never gets receipts.
  - name: "NotifierReceiptsLow: ordinary days"
    interval: 15m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x256'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="night", outcome="sent"}', values: '0 1000+1000x191 192100+100x31 196200+1000x31'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="sms", account="night"}', values: '0 900+900x191 172870+70x31 175940+900x31'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="campaign", outcome="sent"}', values: '0 10+10x191 21930+20010x0 21940+10x62'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="campaign"}', values: '0 10+10x191 4930+3010x3 14970+1010x7 22050+10x51'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="small", outcome="sent"}', values: '0 3+3x255'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="small"}', values: '0 3+3x191 578+2x31 643+3x31'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="plain", outcome="sent"}', values: '0 150+150x255'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="plain"}', values: '0 0+0x255'}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[64h]))', eval_time: 64h, exp_samples: []}
