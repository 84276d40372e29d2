#!/bin/sh
# Shows that a claim in Redis stops a second worker while a send is in flight, and that its tombstone
# does so after the send. Run it after the steps in docs/guides/local-nodes.md.
#
# The mail server delivers two emails, but never confirms one, so that send stays in flight. The trial
# repeats both requests on a second node, whose copy of the ledger has lost them, as after a failover.
# The control is a third node with another such copy, and a Redis database without the claims.
#
# It needs psql and curl. It creates a few Redis keys and the databases trial, trial_restored and
# trial_control, which you must drop before another run. It deletes only its own temporary files, and
# stops only the nodes that it started.
set -eu

postgres=postgres://postgres@localhost
redis=redis://localhost:6379
simulator=http://127.0.0.1:2080/_simulate
first=127.0.0.1:8084
second=127.0.0.1:8085

refuse() {
	echo "$1" >&2
	exit 1
}

fail() {
	tail "$log" >&2
	refuse "$1; see $log"
}

# await EVENT COMMAND... polls until the command succeeds.
await() {
	event=$1
	shift
	deadline=$(($(date +%s) + 120))
	until "$@"; do
		kill -0 "$node" 2>/dev/null || fail 'the node exited'
		[ "$(date +%s)" -lt "$deadline" ] || fail "timed out waiting until $event"
		sleep 0.2
	done
}

# start_node ADDRESS POSTGRES_DATABASE REDIS_DATABASE [FLAG] starts the node that later commands use.
start_node() {
	export NOTIFIER_SERVER="http://$1"
	log=$run/$2.log
	LISTEN=$1 LEDGER=$postgres/$2 CLAIMS=$redis/$3 notifier serve -config "$run.yaml" ${4:+"$4"} >>"$log" 2>&1 &
	node=$!
	await 'the node is ready' is_ready
}

# The log proves that the response is not from another server on the same port.
is_ready() {
	curl -s -m 5 "$NOTIFIER_SERVER/readyz" 2>/dev/null | grep -q '"status":"ready"' && grep -q '^listening on' "$log"
}

# kill_node PID skips the graceful shutdown, which would wait for the send in flight.
kill_node() {
	[ -n "$1" ] || return 0
	{ kill -KILL "$1" && wait "$1"; } 2>/dev/null || true
}

set_faults() {
	curl -sS --fail-with-body -X PUT "$simulator/faults" -d "$1"
}

clean_up() {
	kill_node "$node"
	kill_node "$first_node"
	rm -f "$run.yaml"
	set_faults '[]'
}

# send ADDRESS [FLAG] requests an email. The address is also the idempotency key.
send() {
	notifier send -type order_shipped -recipient "${1%@*}" -key "$1" -to "email=$1" \
		-data order_id=7 -data carrier=DHL ${2:+"$2"} >>"$log" 2>&1 || fail 'the request failed'
}

count_emails() {
	inbox=$(curl -sS --fail-with-body "$simulator/inbox?address=$1")
	echo $(($(echo "$inbox" | grep -o '"address":' | wc -l)))
}

has_arrived() {
	[ "$(count_emails "$1")" -gt 0 ]
}

is_blocked_or_duplicated() {
	curl -s -m 5 "$NOTIFIER_SERVER/metrics" 2>/dev/null | grep -q '^notifier_repeats_total{.*hop="claim".*} [1-9]' ||
		[ "$(count_emails "$1")" -gt 1 ]
}

print_row() {
	printf '%-34s %-16s %s\n' "$@"
}

# report LABEL COPIES prints the copies of both emails, and fails unless each has that many.
report() {
	in_flight_copies=$(count_emails "$in_flight")
	finished_copies=$(count_emails "$finished")
	print_row "$1" "$in_flight_copies" "$finished_copies"
	[ "$in_flight_copies $finished_copies" = "$2 $2" ] || fail "expected $2 of each email: check that Redis is running at $redis"
}

# repeat_requests POSTGRES_DATABASE REDIS_DATABASE sends both requests to a node whose ledger has lost them.
repeat_requests() {
	start_node "$second" "$1" "$2" -restored
	send "$in_flight"
	await 'the worker is blocked or has sent' is_blocked_or_duplicated "$in_flight"
	send "$finished" -wait=2m
	kill_node "$node"
	node=
}

grep -q '"notifier simulate"' notifier.yaml || refuse 'run this in the directory of the three nodes'
faults=$(curl -sS --fail-with-body "$simulator/faults") || refuse 'start the simulator first: notifier simulate -dir . &'
[ "$faults" = '[]' ] || refuse "the trial would replace the simulator's faults: clear them first"
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial'

run=$(mktemp -d trial.XXXXXX)
# New addresses keep the emails of an earlier run out of the counts.
suffix=$(date +%s)-$$@example.com
in_flight=in-flight-$suffix
finished=finished-$suffix
node=
first_node=
trap clean_up EXIT
trap 'exit 1' HUP INT TERM

sed 's|^ledger:.*|ledger: ${LEDGER}|; s|^claims:.*|claims: ${CLAIMS}|' notifier.yaml >"$run.yaml"
LISTEN=$first LEDGER=$postgres/trial CLAIMS=$redis/0 notifier migrate -config "$run.yaml" >/dev/null
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial_restored TEMPLATE trial'
psql -q "$postgres/postgres" -c 'CREATE DATABASE trial_control TEMPLATE trial'

# The mail server delivers the first copy of one email but never replies, so that send stays in flight.
set_faults '[{"channel": "email", "address": "'"$in_flight"'", "kind": "hang", "times": 1}]'
start_node "$first" trial 0
send "$finished" -wait=2m
send "$in_flight"
await 'the email arrives' has_arrived "$in_flight"
first_node=$node
print_row 'copies in the inbox after' 'send in flight' 'finished send'
report 'the first worker' 1

repeat_requests trial_restored 0
report 'a second worker, with the claims' 1

repeat_requests trial_control 1
report 'a control, without the claims' 2

notifier status -server "http://$first" -key "$in_flight" | grep -qw sending || fail 'the first send is no longer in flight'
rm -r "$run"
