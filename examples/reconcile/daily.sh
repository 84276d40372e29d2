#!/bin/sh
# Reconciles the last day and posts the report to $ALERT_URL if there is a violation or the
# check fails. Arguments are passed to "notifier reconcile". In a crontab:
#
#   NOTIFIER_SERVER=https://notify.example.com
#   NOTIFIER_API_KEY=...
#   ALERT_URL=https://alerts.example.com/notifier
#   0 6 * * * /usr/local/bin/daily.sh -format ses -provider-log /var/log/ses-events.jsonl
set -u
: "${ALERT_URL:?must be the URL that receives alerts}"

# Consecutive runs overlap by two hours. This covers the slack, and deliveries that were not
# yet overdue at the end of the previous run.
report=$(notifier reconcile -since 26h "$@" 2>&1)
status=$?
printf '%s\n' "$report"

if [ "$status" -ne 0 ]; then
	printf 'notifier reconcile exited with %s\n\n%s\n' "$status" "$report" |
		curl --silent --show-error --fail --max-time 30 --retry 5 -H 'Content-Type: text/plain' --data-binary @- "$ALERT_URL"
fi
exit "$status"
