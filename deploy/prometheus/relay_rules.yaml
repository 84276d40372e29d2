# Alerting rules for "notifier relay". Severities are as in rules.yaml.
groups:
  - name: notifier-relay
    rules:
      # A replaced pod has a new instance label, so relays are recognized by their job: it has
      # had relay metrics, or the label app="notifier-relay". The last clause covers a job that
      # has lost all its targets, as when a pod cannot be scheduled.
      - alert: NotifierRelayFailing
        expr: |
          count by (job) (
            notifier_relay_source_up == 0
              or notifier_outbox_up == 0
              or notifier_relay_server_up == 0
              or notifier_relay_records_up == 0
              or notifier_relay_retention_up == 0
              or up{app="notifier-relay"} == 0
              or (up == 0 and on (job) (last_over_time(notifier_relay_source_up[1d]) or ALERTS{alertname="NotifierRelayFailing"}))
              or (last_over_time(notifier_relay_source_up[1h]) unless on (job) up))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: a relay is down, cannot use its source or the server, has every new record rejected, or missed deleted records"
          description: >-
            A relay is down, cannot use its source or the server, has every new record rejected, or found that its broker deleted
            unread records. Records can expire meanwhile. Read its /statusz, and fix the error in its log. If you replace its
            API key, restart it.
          runbook_url: https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierrelayfailing

      # A waiting record is retried at least once a minute.
      - alert: NotifierRelayRetrying
        expr: |
          sum by (job) (rate(notifier_relay_records_total{result="pending"}[5m])) > 0
            or sum by (job) (rate(notifier_relay_source_errors_total[5m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the relay has been retrying records for 15 minutes"
          description: >-
            A relay has been retrying records for 15 minutes, and they may expire. Fix the error in its log. The error
            "blocked" means that a proxy or firewall rejects its requests.
          runbook_url: https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierrelayretrying

      # The second clause covers records that a new pod gave up on before its first scrape.
      - alert: NotifierRelayDeadLetters
        expr: |
          sum by (job) (
            increase(notifier_relay_records_total{result="dead"}[1h]) > 0
              or (max_over_time(notifier_relay_records_total{result="dead"}[1h]) > 0
                unless count_over_time(notifier_relay_records_total{result="dead"}[1d] offset 1h)))
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the relay dead-lettered records in the last hour"
          description: >-
            A relay gave up on records. Search its log for "record rejected", fix the producer, and retry the dead
            letters as in docs/guides/outbox.md.
          runbook_url: https://github.com/notifier/notifier/blob/main/docs/reference/alerts.md#notifierrelaydeadletters
