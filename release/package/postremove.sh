#!/bin/sh
# Unregisters the service and, on purge, removes the configuration. The ledger is
# kept: without its record of sent messages, retried requests would cause duplicates.
set -e
case $1 in
remove | 0)
	[ ! -d /run/systemd/system ] || systemctl daemon-reload || true
	;;
purge)
	deb-systemd-helper purge notifier.service >/dev/null 2>&1 || true
	rm -rf /etc/notifier/policies /etc/notifier/templates /etc/notifier/webhook.secret /etc/notifier/api.key /etc/notifier/api_keys.yaml
	rmdir --ignore-fail-on-non-empty /etc/notifier 2>/dev/null || true
	[ ! -e /var/lib/notifier ] || echo "notifier: keeping the ledger (the record of sent messages) in /var/lib/notifier"
	;;
esac
