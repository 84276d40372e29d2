# promtool test rules deploy/prometheus/rules_recovery_test.yaml
#
# Alerts end when their causes do.
rule_files: [rules.yaml]
evaluation_interval: 2m
tests:
  - name: failures that last half an hour
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x101'}
      - {series: 'notifier_ready{job="notifier", instance="a"}', values: '1x101'}
      - {series: 'up{job="notifier", instance="b"}', values: '0x30 1x70'}
      - {series: 'notifier_ready{job="notifier-eu", instance="a"}', values: '0x30 1x70'}
      - {series: 'notifier_degraded{job="notifier", instance="a", part="ledger_rewound"}', values: '1x30 0x70'}
      - {series: 'notifier_degraded{job="notifier", instance="a", part="ledger_failing"}', values: '1x30 0x70'}
      - {series: 'notifier_degraded{job="notifier", instance="a", part="redis"}', values: '1x30 0x70'}
      - {series: 'notifier_degraded{job="notifier", instance="a", part="job_failing"}', values: '1x30 0x70'}
      - {series: 'notifier_assertions_failed_total{job="notifier", instance="a", assertion="permit_twice"}', values: '0+10x30 300x70'}
      - {series: 'notifier_failed_requests_total{job="notifier", instance="a", source="send", code="overloaded"}', values: '0+10x30 300x70'}
      - {series: 'notifier_oldest_due_seconds{job="notifier", instance="a", channel="sms"}', values: '600x30 0x70'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="key"}', values: '1x30 0x70'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="key", outcome="not_sent", reason="bad_credentials"}', values: '0+10x30 300x70'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="down"}', values: '1x30 0x70'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="down", outcome="unknown"}', values: '0+10x30 300x70'}
      - {series: 'notifier_account_stalled{job="notifier", instance="a", channel="sms", account="slow"}', values: '1x30 0x70'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="slow", outcome="not_sent"}', values: '0+10x30 300x70'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="slow", outcome="sent"}', values: '0x30 0+10x70'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="a", channel="sms", account="down", backup="spare"}', values: '1x30 0x70'}
      - {series: 'notifier_cap_pause_expiry_timestamp_seconds{job="notifier", instance="a", type="bill", tenant="shop"}', values: '9000x30 stale'}
      - {series: 'notifier_caps_dropped_total{job="notifier", instance="a", type="code", cap="abroad", scope="country"}', values: '0+10x30 300x70'}
      - {series: 'notifier_finished_total{job="notifier", instance="a", type="code", channel="sms", state="rejected", reason="refused"}', values: '0+10x30 300x70'}
      - {series: 'notifier_unknown_oldest_seconds{job="notifier", instance="a", type="bill"}', values: '90000x30 0x70'}
      - {series: 'notifier_log_lines_dropped_total{job="notifier", instance="a", kind="audit"}', values: '0+10x30 300x70'}
      - {series: 'notifier_rejected_requests_total{job="notifier", instance="a", type="bill", code="invalid"}', values: '0+10x30 300x70'}
      - {series: 'notifier_fingerprint_mismatches_total{job="notifier", instance="a", type="bill"}', values: '0+10x30 300x70'}
      - {series: 'notifier_lookalikes_total{job="notifier", instance="a", type="bill"}', values: '0+10x30 300x70'}
      - {series: 'notifier_accepted_total{job="notifier", instance="a", type="bill"}', values: '0+10x101'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 30m, exp_samples: [
          {labels: '{alertname="NotifierAcceptsNothing"}', value: 1},
          {labels: '{alertname="NotifierAccountStalled"}', value: 1},
          {labels: '{alertname="NotifierAssertionFailed"}', value: 1},
          {labels: '{alertname="NotifierCapDrops"}', value: 1},
          {labels: '{alertname="NotifierCapPaused"}', value: 1},
          {labels: '{alertname="NotifierCredentialsRefused"}', value: 1},
          {labels: '{alertname="NotifierDegraded"}', value: 1},
          {labels: '{alertname="NotifierFailedOver"}', value: 1},
          {labels: '{alertname="NotifierKeysReused"}', value: 1},
          {labels: '{alertname="NotifierLedgerFails"}', value: 1},
          {labels: '{alertname="NotifierLedgerRewound"}', value: 1},
          {labels: '{alertname="NotifierLogFailing"}', value: 1},
          {labels: '{alertname="NotifierLookalikes"}', value: 1},
          {labels: '{alertname="NotifierMessagesFail"}', value: 1},
          {labels: '{alertname="NotifierMostMessagesFail"}', value: 1},
          {labels: '{alertname="NotifierNodeAway"}', value: 1},
          {labels: '{alertname="NotifierOldestDue"}', value: 1},
          {labels: '{alertname="NotifierProviderFails"}', value: 1},
          {labels: '{alertname="NotifierRedisAway"}', value: 1},
          {labels: '{alertname="NotifierRequestsFail"}', value: 1},
          {labels: '{alertname="NotifierRequestsRejected"}', value: 1},
          {labels: '{alertname="NotifierUnknownUnsettled"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 100m, exp_samples: []}

  - name: a pause of 13 hours, and an hour of bounces and late replays, which count for a day
    interval: 4m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x390'}
      - {series: 'notifier_pauses{job="notifier", instance="a", cause="operator"}', values: '1x195 0x195'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="email", account="main", outcome="sent"}', values: '0+5x390'}
      - {series: 'notifier_email_feedback_total{job="notifier", instance="a", account="main", kind="hard_bounce"}', values: '0+10x15 150x375'}
      - {series: 'notifier_repeat_age_seconds_bucket{job="notifier", instance="a", hop="api", le="+Inf"}', values: '0+1x15 15x375'}
      - {series: 'notifier_repeat_age_seconds_bucket{job="notifier", instance="a", hop="api", le="259200"}', values: '0x390'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 13h, exp_samples: [
          {labels: '{alertname="NotifierLateRepeats"}', value: 1},
          {labels: '{alertname="NotifierPauseForgotten"}', value: 1},
          {labels: '{alertname="NotifierReputationAtRisk"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 26h, exp_samples: []}

  - name: an idle node's breaker fires nothing after two brief outages
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="c", channel="sms", account="main", backup="spare"}', values: '0x3 1x86'}
      - {series: 'notifier_degraded{job="notifier", instance="c", part="account:sms.main"}', values: '_x4 1x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5x29 6x56'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m, exp_samples: []}

  - name: one send on another node ends an outage for an idle node
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0x4 1x85'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="c", channel="sms", account="main", backup="spare"}', values: '0x3 1x86'}
      - {series: 'notifier_degraded{job="notifier", instance="c", part="account:sms.main"}', values: '_x4 1x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5x86'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 60m, exp_samples: []}

  - name: an outage on every node pages, and its alerts end although one node stays idle
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x3 2x30 0x55'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5+5x30 155x55'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x3 30x30 40+10x55'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="c", channel="sms", account="main", backup="spare"}', values: '0x3 1x86'}
      - {series: 'notifier_degraded{job="notifier", instance="c", part="account:sms.main"}', values: '_x4 1x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5+5x30 155x55'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m, exp_samples: [
          {labels: '{alertname="NotifierProviderFails"}', value: 1},
          {labels: '{alertname="NotifierFailedOver"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 34m, exp_samples: [
          {labels: '{alertname="NotifierProviderFails"}', value: 1},
          {labels: '{alertname="NotifierFailedOver"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 42m, exp_samples: []}

  - name: a single node pages even if a call in flight succeeds after its last failure
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0x4 1x85'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m, exp_samples: [
          {labels: '{alertname="NotifierProviderFails"}', value: 1}]}

  - name: one of three nodes fails a probe every minute, until it is fixed
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="b", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="b", channel="sms", account="main", outcome="sent"}', values: '0+10x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="c", channel="sms", account="main", backup="spare"}', values: '0x3 1x86'}
      - {series: 'notifier_degraded{job="notifier", instance="c", part="account:sms.main"}', values: '_x4 1x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5+1x30 35x55'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m, exp_samples: [
          {labels: '{alertname="NotifierProviderFails"}', value: 1},
          {labels: '{alertname="NotifierFailedOver"}', value: 1}]}
      # The query in the runbook.
      - {expr: 'group by (instance, outcome) (sum by (instance, channel, account, outcome, reason) (increase(notifier_attempts_total[15m])) > 0)', eval_time: 14m, exp_samples: [
          {labels: '{instance="a", outcome="sent"}', value: 1},
          {labels: '{instance="b", outcome="sent"}', value: 1},
          {labels: '{instance="c", outcome="not_sent"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 42m, exp_samples: []}

  - name: one of three nodes fails a probe every 12 minutes, until it is fixed
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="b", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="b", channel="sms", account="main", outcome="sent"}', values: '0+10x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="c", channel="sms", account="main", backup="spare"}', values: '0x3 1x86'}
      - {series: 'notifier_degraded{job="notifier", instance="c", part="account:sms.main"}', values: '_x4 1x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5x11 6x11 7x11 8x11 9x38'}
    promql_expr_test:
      - {expr: 'group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[29m]) == 15)', eval_time: 66m, exp_samples: [
          {labels: '{alertname="NotifierProviderFails"}', value: 1},
          {labels: '{alertname="NotifierFailedOver"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 74m, exp_samples: []}

  - name: rejected credentials on one node page, until they are fixed
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="bad_credentials"}', values: '0x3 5+1x10 15x75'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 6m, exp_samples: [
          {labels: '{alertname="NotifierCredentialsRefused"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 22m, exp_samples: []}

  - name: an idle node's breaker hides neither a forced failover nor another node's missing account
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_breaker_state{job="notifier", instance="a", channel="sms", account="main"}', values: '0x90'}
      - {series: 'notifier_attempts_total{job="notifier", instance="a", channel="sms", account="main", outcome="sent"}', values: '0+10x19 190x70'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="a", channel="sms", account="main", backup="spare"}', values: '0x19 1x70'}
      - {series: 'notifier_degraded{job="notifier", instance="b", part="account:sms.main"}', values: '_x20 1x70'}
      - {series: 'notifier_breaker_state{job="notifier", instance="c", channel="sms", account="main"}', values: '0x3 2x86'}
      - {series: 'notifier_account_failed_over{job="notifier", instance="c", channel="sms", account="main", backup="spare"}', values: '0x3 1x86'}
      - {series: 'notifier_degraded{job="notifier", instance="c", part="account:sms.main"}', values: '_x4 1x86'}
      - {series: 'notifier_attempts_total{job="notifier", instance="c", channel="sms", account="main", outcome="not_sent", reason="unreachable"}', values: '0x3 5x86'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 18m, exp_samples: []}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 26m, exp_samples: [
          {labels: '{alertname="NotifierFailedOver"}', value: 1},
          {labels: '{alertname="NotifierDegraded"}', value: 1}]}

  - name: event webhooks are stuck after the ledger's clock was set back
    interval: 1m
    input_series:
      - {series: 'up{job="notifier", instance="a"}', values: '1x90'}
      - {series: 'notifier_event_webhook_backlog{job="notifier", instance="a", tenant="stuck"}', values: '5x19 0x20'}
      - {series: 'notifier_event_webhook_lag_seconds{job="notifier", instance="a", tenant="stuck"}', values: '0x40'}
      - {series: 'notifier_event_webhook_backlog{job="notifier", instance="a", tenant="busy"}', values: '5x40'}
      - {series: 'notifier_event_webhook_lag_seconds{job="notifier", instance="a", tenant="busy"}', values: '0.2x40'}
    promql_expr_test:
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: [
          {labels: '{alertname="NotifierEventsDelayed"}', value: 1}]}
      - {expr: 'group by (alertname) (ALERTS{alertstate="firing"})', eval_time: 28m, exp_samples: []}
