# Alerting rules for "notifier relay". Severities are as in rules.yaml.
groups:
  - name: notifier-relay
    rules:
      # The second clause covers a relay that is down, or that exits at startup because its
      # source is unavailable. It recognizes relays by their earlier metrics.
      - alert: NotifierRelayFailing
        expr: |
          notifier_relay_source_up == 0
            or up == 0 and on (job, instance) last_over_time(notifier_relay_source_up[1d])
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: the relay {{ $labels.instance }} is down or cannot read its source"
          description: Records stay in the source and may expire. Check the relay's log for the cause.
          runbook_url: https://github.com/notifier/notifier/blob/main/docs/on-call.md#notifierrelayfailing

      # A waiting record is retried at least once a minute.
      - alert: NotifierRelayRetrying
        expr: |
          sum by (job) (rate(notifier_relay_records_total{result="pending"}[5m])) > 0
            or sum by (job) (rate(notifier_relay_source_errors_total[5m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the relay has been retrying records for 15 minutes"
          description: The server, a proxy or the dead-letter destination keeps failing. Check the relay's log for the cause.
          runbook_url: https://github.com/notifier/notifier/blob/main/docs/on-call.md#notifierrelayretrying

      - alert: NotifierRelayDeadLetters
        expr: sum by (job) (increase(notifier_relay_records_total{result="dead"}[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the relay dead-lettered records in the last hour"
          description: They were invalid, expired or too early. Read their errors and fix the producer.
          runbook_url: https://github.com/notifier/notifier/blob/main/docs/on-call.md#notifierrelaydeadletters
