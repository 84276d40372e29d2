#!/bin/sh
# Runs the server under Litestream 0.5.17 or later. If the ledger is missing, it is restored from
# REPLICA_URL, and sending is paused until an operator resumes it. See docs/operations/backup.md.
#
# Run it in the ledger's directory. It fails without a ledger or a replica, so first run
# "notifier migrate" in a new installation. To reload the configuration, send SIGHUP to
# Litestream's child process. The replica keeps copies of erased data.
set -eu
: "${REPLICA_URL:?}"
umask 077

touch restore-token
if [ ! -e notifier.db ]; then
	rm -f restored.db
	litestream restore -o restored.db "$REPLICA_URL"
	# Save the token first, so that a crash cannot leave a restored ledger without it.
	date -u +%FT%TZ >restore-token
	rm -rf notifier.db-wal notifier.db-shm .notifier.db-litestream
	sync
	mv restored.db notifier.db
fi
exec litestream replicate -exec "notifier serve -restored-token=$(cat restore-token)" notifier.db "$REPLICA_URL"
