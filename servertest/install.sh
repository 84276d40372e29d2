#!/usr/bin/env bash
# Installs any missing test dependencies from Debian: redis-server, postgresql,
# pgbouncer, nats-server, prometheus (for promtool) and chromium (for the dashboard tests).
# It starts no services and ignores service startup errors.
set -euo pipefail

missing() {
	command -v redis-server >/dev/null || echo redis-server
	compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null || command -v postgres >/dev/null || echo postgresql
	PATH=$PATH:/usr/sbin command -v pgbouncer >/dev/null || echo pgbouncer
	PATH=$PATH:/usr/sbin command -v nats-server >/dev/null || echo nats-server
	command -v promtool >/dev/null || echo prometheus
	command -v chromium >/dev/null || printf '%s\n' chromium chromium-sandbox # users other than root may need the sandbox helper
}

# give_up REASON prints the command that installs the missing packages, and exits.
give_up() {
	local names
	names=$(missing)
	names=${names//$'\n'/ }
	cat >&2 <<END
Cannot install the servers that the tests need: $1.
On Debian, install them with this command. On other systems, install the equivalent packages.

    sudo apt-get update && sudo apt-get install $names

To run only the tests that need no servers, use "make quick".
END
	exit 1
}

[ -n "$(missing)" ] || exit 0
command -v apt-get >/dev/null || give_up 'apt-get not found'

if [ "$(id -u)" -ne 0 ]; then
	sudo -n true 2>/dev/null || give_up 'root or passwordless sudo is required'
	exec sudo -n "$0"
fi

# Exit status 101 from policy-rc.d stops Debian from starting services. An existing
# policy is left unchanged.
readonly policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
	trap 'rm -f "$policy"' EXIT
	printf '#!/bin/sh\nexit 101\n' >"$policy"
	chmod 755 "$policy"
fi

install_missing() {
	mapfile -t packages < <(missing)
	RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${packages[@]}"
}

# Package lists may be stale or missing, so update them and retry on failure. An
# apt-get error is harmless if the programs were unpacked.
install_missing || [ -z "$(missing)" ] || { apt-get update -q && install_missing; } || true
[ -z "$(missing)" ] || give_up 'apt-get failed'
