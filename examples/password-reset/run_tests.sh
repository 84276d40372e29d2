#!/usr/bin/env bash
# Runs test_app.py against a temporary project with its own simulator, server and relay.
#
#   run_tests.sh URL_OF_A_TEST_DATABASE
#
# PORT is the port of the tests' event handler (default: 8001), and PYTHON the interpreter (default: python3).
set -euo pipefail

export DATABASE_URL=${1:?usage: run_tests.sh URL_OF_A_TEST_DATABASE}
export PORT=${PORT:-8001}
unset "${!NOTIFIER_@}"
example=$(cd "$(dirname "$0")" && pwd)

# start runs a notifier command in the background, and waits until its log contains a text.
start() {
	local ready=$1 command=$2
	shift
	notifier "$@" >"$command.log" 2>&1 &
	until grep -qs "$ready" "$command.log"; do
		if ! kill -0 $! 2>/dev/null; then
			cat "$command.log" >&2
			exit 1
		fi
		sleep 0.1
	done
}

# The relay would forward an application's real messages to the simulator, so an existing outbox must be this script's own.
create_tables() {
	local mark='created by run_tests.sh' found
	found=$(psql -XAtc "SELECT coalesce(obj_description(oid, 'pg_class'), 'no comment') FROM pg_class
		WHERE oid = to_regclass('notifier_outbox')" "$DATABASE_URL")
	if [ -z "$found" ]; then
		notifier relay -schema >outbox.sql
		psql -Xq -v ON_ERROR_STOP=1 -f outbox.sql -f "$example/schema.sql" -c "COMMENT ON TABLE notifier_outbox IS '$mark'" "$DATABASE_URL"
	elif [ "$found" != "$mark" ]; then
		echo 'the database already has an outbox: use a new database for the tests' >&2
		exit 1
	fi
}

project=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$project"' EXIT
cd "$project"
create_tables

any_port=127.0.0.1:0
notifier init -simulated . >/dev/null
start '^log ' simulate -dir . -apns $any_port -fcm $any_port -smtp $any_port -http $any_port
smtp=$(grep '^email ' simulate.log | grep -o '127.0.0.1:[0-9]*')
INBOX_URL=$(awk '$1 == "inbox" { print $2 "inbox" }' simulate.log)
EVENTS_SECRET=whsec_$(openssl rand -base64 32)
export INBOX_URL EVENTS_SECRET

cp -R "$example/policies" "$example/templates" .
sed -i.old "s/127.0.0.1:2525/$smtp/; s/127.0.0.1:80[89]0/$any_port/g" notifier.yaml
cat >>notifier.yaml <<END
tenants:
  default:
    events: {url: "http://127.0.0.1:$PORT/events", secret: "$EVENTS_SECRET", allow_private: true}
END
start '^listening on http' serve
server=$(awk '/^listening on http/ { print $3 }' serve.log)
start 'relay started' relay -server "$server" -source "$DATABASE_URL"

"${PYTHON:-python3}" -B "$example/test_app.py"
