# promtool test rules deploy/prometheus/rules_hours_test.yaml
#
# These tests span hours, so they evaluate the rules less often than rules_test.yaml.
rule_files: [rules.yaml]
evaluation_interval: 10m
group_eval_order: [notifier-history, notifier]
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
              description: "A pause has been active for 12 hours, and its deliveries can expire. Run \"notifier pauses\" to see who created it and why, and \"notifier resume\" to end it."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierpauseforgotten"
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 730m, exp_samples: [
          {labels: '{alertname="NotifierPauseForgotten"}', value: 1}]}

  # The drop lasts from minute 240 to 330. The small account sends too little to judge.
  - name: "NotifierReceiptsDropped: confirmations fall from 90% to 45%, and recover"
    interval: 5m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x84'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+100x84'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="sms", account="main"}', values: '0+90x48 4365+45x17 5220+90x17'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="small", outcome="sent"}', values: '0+3x84'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="sms", account="small"}', values: '0+3x70 211+1x12'}
    alert_rule_test:
      - {eval_time: 290m, alertname: NotifierReceiptsDropped, exp_alerts: []}
      - eval_time: 320m
        alertname: NotifierReceiptsDropped
        exp_alerts:
          - exp_labels: {job: notifier, channel: sms, account: main, severity: page}
            exp_annotations:
              summary: "notifier: confirmed deliveries of sms.main are at 50% of their usual share"
              description: "Receipts confirm far fewer of an account's messages than usual. Look for a failing carrier, country or domain in the provider's console, then check its webhook URL."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreceiptsdropped"
      - {eval_time: 360m, alertname: NotifierReceiptsDropped, exp_alerts: []}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[420m]))', eval_time: 420m, exp_samples: [{labels: '{alertname="NotifierReceiptsDropped"}', value: 1}]}

  # At night, fewer phones confirm an SMS. The receipts of a morning campaign lag by 15 minutes.
  # The email account has no receipts for 90 minutes, which pages only once.
  - name: "NotifierReceiptsDropped: an ordinary night, and a complete stop"
    interval: 5m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x108'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+100x36 3610+10x35 8960+5000x11 63960x23'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="sms", account="main"}', values: '0+90x36 3247+7x38 8013+4500x11 57513x20'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="main", outcome="sent"}', values: '0+100x108'}
      - {series: 'notifier_delivered_total{job="notifier", instance="a", channel="email", account="main"}', values: '0+100x48 4800x17 4900+100x41'}
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[540m]))', eval_time: 540m, exp_samples: [{labels: '{alertname="NotifierReceiptsStopped"}', value: 1}]}

  # The account good is just below the limits, and small sends too little to judge.
  - name: "NotifierReputationAtRisk: 12% hard bounces and 3% complaints, or just above the limits"
    interval: 5m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x24'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="main", outcome="sent"}', values: '0+100x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="main", kind="hard_bounce"}', values: '0+12x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="main", kind="complaint"}', values: '0+3x24'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="news", outcome="sent"}', values: '0+10000x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="news", kind="hard_bounce"}', values: '0+510x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="news", kind="complaint"}', values: '0+11x24'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="good", outcome="sent"}', values: '0+10000x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="good", kind="hard_bounce"}', values: '0+490x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="good", kind="complaint"}', values: '0+9x24'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="small", outcome="sent"}', values: '0+5x24'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="small", kind="hard_bounce"}', values: '0x5 8x18'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="small", kind="complaint"}', values: '0x5 2x18'}
    alert_rule_test:
      - {eval_time: 10m, alertname: NotifierReputationAtRisk, exp_alerts: []}
      - eval_time: 120m
        alertname: NotifierReputationAtRisk
        exp_alerts:
          - exp_labels: {job: notifier, account: main, kind: hard_bounce, severity: ticket}
            exp_annotations:
              summary: "notifier: 12% of the emails of email.main caused a hard_bounce in the last day"
              description: "So many emails bounce or are reported as spam that the provider may suspend the account. Find their type from the newest suppressions, pause it, and check where its addresses come from."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreputationatrisk"
          - exp_labels: {job: notifier, account: main, kind: complaint, severity: ticket}
            exp_annotations:
              summary: "notifier: 3% of the emails of email.main caused a complaint in the last day"
              description: "So many emails bounce or are reported as spam that the provider may suspend the account. Find their type from the newest suppressions, pause it, and check where its addresses come from."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreputationatrisk"
          - exp_labels: {job: notifier, account: news, kind: hard_bounce, severity: ticket}
            exp_annotations:
              summary: "notifier: 5.1% of the emails of email.news caused a hard_bounce in the last day"
              description: "So many emails bounce or are reported as spam that the provider may suspend the account. Find their type from the newest suppressions, pause it, and check where its addresses come from."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreputationatrisk"
          - exp_labels: {job: notifier, account: news, kind: complaint, severity: ticket}
            exp_annotations:
              summary: "notifier: 0.11% of the emails of email.news caused a complaint in the last day"
              description: "So many emails bounce or are reported as spam that the provider may suspend the account. Find their type from the newest suppressions, pause it, and check where its addresses come from."
              runbook_url: "https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierreputationatrisk"
    promql_expr_test:
      - {expr: 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[120m]))', eval_time: 120m, exp_samples: [{labels: '{alertname="NotifierReputationAtRisk"}', value: 4}]}
