#!/bin/sh
# Usage: OWNER_URL=postgres://... sh move-suppressions.sh TENANT
#
# Exports a tenant's suppressions from a Postgres ledger to TENANT-suppressions.csv, in which an empty
# channel or type means all. It deletes them only if the export to a new file succeeds, so rename that
# file before you run the script again. See "Remove a customer" in docs/guides/recipes.md.
#
# With SQLite, stop the server. Run the SELECT with "sqlite3 -csv -header notifier.db", writing the
# tenant's name in quotes for :'tenant', and "ended_at = 0" for "ended_at IS NULL". Check the export, and
# then run the DELETE with "sqlite3 -cmd 'PRAGMA secure_delete = on' notifier.db".
set -eu
tenant=${1:?usage: move-suppressions.sh TENANT}
: "${OWNER_URL:?must be exported as the connection URL of the owner of the ledger}"

query() {
	echo "$1" | psql -X --csv -v ON_ERROR_STOP=1 -v tenant="$tenant" "$OWNER_URL"
}

rows=$(mktemp ./suppressions.XXXXXX)
trap 'rm "$rows"' EXIT
query "SELECT address, recipient, channel, type, cause FROM suppression WHERE tenant = :'tenant' AND ended_at IS NULL" >"$rows"
ln "$rows" "$tenant-suppressions.csv" # fails if the file exists
query "DELETE FROM suppression WHERE tenant = :'tenant'"
