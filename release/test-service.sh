#!/usr/bin/env bash
# Tests the .deb and the archive in this directory by running the commands in install.md.
# It runs in a disposable Debian container with systemd. The last line of output is the result.
set -Eeuo pipefail
cd "$(dirname "$0")"
export HOME=/root
config=/etc/notifier/notifier.yaml

step() { echo "-- $*"; }
trap 'echo "failed in line $LINENO: $BASH_COMMAND"; systemctl --no-pager status notifier; journalctl --no-pager -u notifier -n 20' ERR

# within SECONDS COMMAND retries a command until it succeeds.
within() {
	local end=$((SECONDS + $1))
	shift
	until "$@"; do
		[ "$SECONDS" -lt "$end" ] || return 1
		sleep 0.2
	done
}
answers() { # PORT PATH: succeeds if the response is 200
	{ exec 3<>"/dev/tcp/127.0.0.1/$1" && printf 'GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' "$2" >&3 && grep -q '^HTTP/1.1 200' <&3; } 2>/dev/null
}
ready() { answers 8080 /readyz; }
unit_says() { [ "$(systemctl show --property="$1" --value notifier)" = "$2" ]; }
restarted_often() { [ "$(systemctl show --property=NRestarts --value notifier)" -gt 5 ]; }
as() { runuser -u "$1" -- "${@:2}"; }
typed() { # HEADING N: runs the Nth block marked test:packages under a heading of install.md
	local commands
	commands=$(awk -v heading="## $1" -v n="$2" '
		/^## / { here = $0 == heading }
		here && /^<!-- test:packages -->$/ { count++ }
		/^```$/ { inside = 0 }
		inside && count == n
		here && /^```sh$/ { inside = 1 }
		/^```$/ && count == n { exit }' install.md)
	test -n "$commands"
	bash -euc "$commands"
}
pay() { # KEY PATH FLAG...: sends an example payment_event
	notifier send -type payment_event -recipient shop -key "$1" -to "webhook=http://127.0.0.1:2080$2" \
		-data payment_id="$1" -data status=paid -data amount=4200 -data currency=EUR "${@:3}"
}

step 'it starts when it is installed'
typed Package 1
within 60 ready
systemctl is-enabled notifier
typed Package 2
within 60 ready
test -s /var/lib/notifier/notifier.db
for secret in "$config" /etc/notifier/{webhook.secret,api.key} /var/lib/notifier/notifier.db; do
	if as nobody test -r "$secret"; then echo "everybody may read $secret"; false; fi
done
test -s /usr/share/bash-completion/completions/notifier
test -s /usr/share/doc/notifier/deploy/copy-opt-outs.sh
test -s /usr/share/doc/notifier/examples/claim-trial.sh
test -s "$(sed -n '1s/.*schema=//p' "$config")"
gzip --test /usr/share/man/man1/notifier.1.gz

step 'it requires the API key that the installation created'
if answers 8080 /v1/notifications; then echo 'a request without a key succeeded'; false; fi
test "$(stat -c %a /etc/notifier/api.key)" = 600
(cd /etc/notifier && notifier list)
NOTIFIER_API_KEY=$(cat /etc/notifier/api.key)
export NOTIFIER_API_KEY

step 'systemctl reload reloads the configuration'
systemctl reload notifier
within 20 sh -c 'journalctl --no-pager -u notifier | grep -q "configuration reloaded"'

step 'systemctl reload signals the node and fails if the configuration is invalid'
echo 'order: typo' >/etc/notifier/policies/typo.yaml
if systemctl reload notifier; then echo 'the reload succeeded'; false; fi
within 20 sh -c 'journalctl --no-pager -u notifier | grep -q "reload failed: keeping"'
unit_says ActiveState active
rm /etc/notifier/policies/typo.yaml
systemctl reload notifier

step 'the demo runs'
(cd "$(mktemp -d)" && notifier demo -once >/tmp/demo.log 2>&1) || { cat /tmp/demo.log; false; }

step 'it delivers a first message'
notifier init -simulated /tmp/providers >/dev/null
echo '[{"channel": "webhook", "kind": "delay", "address": "/slow", "delay": "5s"}]' >/tmp/faults.json
notifier simulate -dir /tmp/providers -faults /tmp/faults.json >/tmp/simulate.log 2>&1 &
within 30 answers 2080 /_simulate/inbox
grep -m1 -o 'whsec_[^"]*' /tmp/providers/notifier.yaml >/etc/notifier/webhook.secret
sed -i '/file:webhook.secret/a\      allow_private: true' "$config"
systemctl restart notifier
within 30 ready
pay first /hook -wait 20s | grep -q '"state":"sent"'

step 'stopping it waits for the call that is under way'
pay second /slow >/dev/null
within 10 sh -c 'notifier status -key second | grep -q sending'
systemctl stop notifier
unit_says Result success
systemctl start notifier
within 30 ready
notifier status -key second | grep sent

step 'it waits for a missing ledger, which an upgrade does not replace'
systemctl stop notifier
mv /var/lib/notifier /var/lib/unmounted
dpkg --install ./*.deb
within 20 sh -c 'journalctl --no-pager -u notifier | grep -q "notifier.db does not exist"'
test ! -e /var/lib/notifier/notifier.db
mv /var/lib/unmounted/notifier.db* /var/lib/notifier
within 30 ready
notifier status -key second | grep sent

step 'a mistake in the configuration leaves it failed, and the log says which'
cp -a "$config" /tmp/good.yaml
echo 'listn: {}' >>"$config"
systemctl restart notifier
within 20 unit_says ActiveState failed
unit_says ExecMainStatus 78
journalctl --no-pager -u notifier | grep 'unknown field "listn"'

step 'it waits for a Postgres that comes later'
cp -a /tmp/good.yaml "$config"
sed -i 's|^ledger: .*|ledger: postgres://postgres@/postgres?host=/shared/postgres\nclaims: redis://127.0.0.1:6379/0|' "$config"
systemctl restart notifier
within 120 restarted_often
touch postgres/wanted
within 60 as notifier notifier migrate -config "$config" 2>/dev/null
within 30 ready

step 'an upgrade keeps the configuration and goes on'
cp -a "$config" /tmp/mine.yaml
rm -r /etc/notifier/policies/weekly_digest.yaml
dpkg --install ./*.deb
within 30 ready
cmp "$config" /tmp/mine.yaml
test ! -e /etc/notifier/policies/weekly_digest.yaml

step 'an upgrade from the last release stops it, migrates Postgres and starts it'
systemctl stop notifier
install notifier-previous /usr/bin/notifier
sed -i 's|@/postgres?|@/template1?|' "$config" # another empty database
as notifier notifier migrate -config "$config"
systemctl start notifier
within 30 ready
pid=$(systemctl show --property=MainPID --value notifier)
dpkg --install ./*.deb
within 20 sh -c 'journalctl --no-pager -t notifier | grep -q "applied .*format"'
journalctl --no-pager -t notifier | grep 'stop all nodes'
if unit_says MainPID "$pid"; then echo 'it was not restarted'; false; fi
within 30 ready
cp -a /tmp/mine.yaml "$config"

step 'an upgrade skips the restart if check fails'
pid=$(systemctl show --property=MainPID --value notifier)
echo 'only: []' >>"$config"
dpkg --install ./*.deb >/tmp/upgrade.log 2>&1
grep 'only: has no entries' /tmp/upgrade.log
grep 'the service was not restarted' /tmp/upgrade.log
unit_says MainPID "$pid"
ready

step 'an upgrade restarts it if check passes, also with a variable that only the service has'
cp -a /tmp/mine.yaml "$config"
echo 'ALLOWED=ann@example.com' >>/etc/notifier/environment
# shellcheck disable=SC2016 # notifier expands the variable
echo 'only: ["${ALLOWED}"]' >>"$config"
dpkg --install ./*.deb
if unit_says MainPID "$pid"; then echo 'it was not restarted'; false; fi
within 30 ready
rm /etc/notifier/environment

step 'an upgrade of a server without API keys creates none, and leaves it running'
cp -a /tmp/mine.yaml "$config"
rm /etc/notifier/{api.key,api_keys.yaml}
pid=$(systemctl show --property=MainPID --value notifier)
dpkg --install ./*.deb >/tmp/upgrade.log 2>&1
grep 'notifier keys new' /tmp/upgrade.log
grep 'the service was not restarted' /tmp/upgrade.log
unit_says MainPID "$pid"
test ! -e /etc/notifier/api.key

step 'an upgrade restarts it without API keys if its environment allows that'
echo 'NOTIFIER_ALLOW_KEYLESS="1"' >/etc/notifier/environment
dpkg --install ./*.deb
if unit_says MainPID "$pid"; then echo 'it was not restarted'; false; fi
within 30 answers 8080 /v1/notifications
rm /etc/notifier/environment

step 'purging it leaves the ledger'
dpkg --purge notifier
test ! -e /etc/notifier
test -s /var/lib/notifier/notifier.db

step 'the archive becomes a service by hand'
userdel notifier
rm -r /var/lib/notifier
typed Archive 1
typed Archive 2
within 60 ready
hash -r # the shell remembers the path of the removed package's binary
for shell in bash fish zsh; do
	notifier completion "$shell" >/tmp/completion
	test -s /tmp/completion
done
notifier manual >/tmp/notifier.1
test -s /tmp/notifier.1
echo 'all passed'
