#!/bin/sh
# Shows that a claim's tombstone in Redis prevents a duplicate after the ledger is restored. Run it
# after "Try three nodes locally" in docs/operations/nodes.md. It creates three databases, and
# deletes nothing.
set -eu

grep -q '"notifier simulate"' notifier.yaml || { echo 'run this in the directory of the three nodes' >&2; exit 1; }
postgres=postgres://postgres@localhost
redis=redis://localhost:6379
export LISTEN=127.0.0.1:8084

# configure POSTGRES_DATABASE REDIS_DATABASE writes trial.yaml.
configure() {
	sed "s|^ledger:.*|ledger: $postgres/$1|; s|^claims:.*|claims: $redis/$2|" notifier.yaml >trial.yaml
}

# send LABEL [FLAG] starts a node, sends the request, counts the emails, and stops the node.
send() (
	notifier serve -config trial.yaml ${2:+"$2"} >>trial.log 2>&1 &
	trap 'kill $! && wait $!' EXIT
	curl --fail-with-body -sS --retry 60 --retry-delay 1 --retry-all-errors "http://$LISTEN/readyz" >>trial.log 2>&1 ||
		{ tail trial.log >&2; exit 1; }
	notifier send -server "http://$LISTEN" -type order_shipped -recipient u_7 -key order-7/shipped \
		-to email=bob@example.com -data order_id=7 -data carrier=DHL -wait 30s >>trial.log 2>&1 || { tail trial.log >&2; exit 1; }
	inbox=$(curl -sS http://127.0.0.1:2080/_simulate/inbox)
	echo "$1: $(echo "$inbox" | grep -o '"address": *"bob@' | grep -c .) in the inbox"
)

psql -q "$postgres/postgres" -c 'CREATE DATABASE trial'
configure trial 0
notifier migrate -config trial.yaml >>trial.log
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial_restored TEMPLATE trial'
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial_control TEMPLATE trial'
send 'first request'
configure trial_restored 0
send 'restored, with the tombstone' -restored
configure trial_control 1
send 'restored, without the tombstone' -restored
