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

fail() {
	tail trial.log >&2
	echo "$1; see trial.log" >&2
	exit 1
}

count_emails() {
	inbox=$(curl -sS http://127.0.0.1:2080/_simulate/inbox)
	echo $(($(echo "$inbox" | grep -o '"address": *"bob@' | wc -l)))
}

# send LABEL NEW_EMAILS [FLAG] starts a node, sends the request, counts the emails, and stops the node.
send() (
	before=$(count_emails)
	notifier serve -config trial.yaml ${3:+"$3"} >>trial.log 2>&1 &
	trap 'kill $! 2>/dev/null && wait $!' EXIT
	tries=0
	until curl -s -m 5 "http://$LISTEN/readyz" 2>/dev/null | grep -q '"status":"ready"'; do
		kill -0 $! 2>/dev/null || fail 'the node exited'
		[ $((tries += 1)) -le 60 ] || fail 'the node did not become ready'
		sleep 1
	done
	notifier send -server "http://$LISTEN" -type order_shipped -recipient u_7 -key order-7/shipped \
		-to email=bob@example.com -data order_id=7 -data carrier=DHL -wait 30s >>trial.log 2>&1 || fail 'the request failed'
	after=$(count_emails)
	echo "$1: $after in the inbox"
	[ "$after" -eq $((before + $2)) ] || fail "expected $((before + $2)) in the inbox: check that Redis is running at $redis"
)

psql -q "$postgres/postgres" -c 'CREATE DATABASE trial'
configure trial 0
notifier migrate -config trial.yaml >>trial.log
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial_restored TEMPLATE trial'
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial_control TEMPLATE trial'
send 'first request' 1
configure trial_restored 0
send 'restored, with the tombstone' 0 -restored
configure trial_control 1
send 'restored, without the tombstone' 1 -restored
