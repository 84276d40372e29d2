#!/bin/sh
# Copies a tenant's opt-outs from one region's Postgres ledger to another's. It changes nothing in
# the former region, and is safe to repeat. See docs/operations/regions.md.
set -eu

usage() {
	cat >&2 <<END
usage: $0 TENANT FORMER_REGION NEW_REGION ACCOUNTS [PEOPLE]

  ACCOUNTS  the tenant's SMS and email accounts, such as sms.main,email.main, or "none"
  PEOPLE    a SQL condition on "recipient" and "address" that limits the copy

Export the URLs of the ledgers' owners as FORMER_OWNER_URL and NEW_OWNER_URL.
END
	exit 2
}

[ $# -eq 4 ] || [ $# -eq 5 ] || usage
tenant=$1
from=$2
to=$3
accounts=$4
people=${5-true}
[ -n "$tenant" ] || usage
[ -n "$people" ] || usage
case $tenant$accounts in *\'*) usage ;; esac # both become SQL literals
# A malformed list would match no account, and so skip their opt-outs.
printf '%s,' "$accounts" | tr '\n' '?' | grep -Eqx '( *[a-z]+\.[a-z0-9_-]+ *,)+' || [ "$accounts" = none ] || usage

former=$(psql -XAt "${FORMER_OWNER_URL:?}" -c 'SELECT name FROM region')
new=$(psql -XAt "${NEW_OWNER_URL:?}" -c 'SELECT name FROM region')
[ "$former $new" = "$from $to" ] || { echo "the URLs lead from $former to $new, not from $from to $to" >&2; exit 1; }

rows=$(mktemp)
trap 'rm "$rows"' EXIT
# An opt-out at a provider belongs to an account instead of a tenant.
account="channel || '.' || account"
psql -X -P pager=off "$FORMER_OWNER_URL" -c "SELECT DISTINCT $account AS accounts_not_copied FROM consent
	WHERE $account <> ALL ('{$accounts}')"
psql -X "$FORMER_OWNER_URL" >"$rows" -c "COPY (
	SELECT NULL::consent, s FROM suppression s WHERE tenant = '$tenant' AND ($people)
	UNION ALL SELECT c, NULL FROM consent c, (SELECT '' AS recipient) nobody WHERE $account = ANY ('{$accounts}') AND ($people)) TO STDOUT"

same="(s.subject, s.channel, s.type, s.cause) = (c.subject, c.channel, c.type, c.cause) AND c.ended_at IS NULL"
psql -X "$NEW_OWNER_URL" <"$rows" -c "CREATE TEMPORARY TABLE dumped (c consent, s suppression) ON COMMIT DROP;
	COPY dumped FROM STDIN;
	-- Keep the latest reply.
	INSERT INTO consent SELECT (c).* FROM dumped WHERE (c).subject IS NOT NULL
		ON CONFLICT ON CONSTRAINT consent_pkey DO UPDATE SET status = excluded.status, chosen_at = excluded.chosen_at, stored_at = excluded.stored_at
		WHERE excluded.chosen_at > consent.chosen_at;
	CREATE TEMPORARY TABLE copied ON COMMIT DROP AS SELECT (s).* FROM dumped WHERE (s).id IS NOT NULL;
	-- Skip suppressions that have since been removed in the new home.
	DELETE FROM copied c USING suppression s WHERE $same AND s.ended_at > c.at;
	-- Keep the latest report of an invalid address.
	UPDATE suppression s SET since = c.since, at = c.at, evidence = c.evidence, placed_by = c.placed_by, nid = c.nid, ordinal = c.ordinal
		FROM copied c WHERE $same AND s.ended_at IS NULL AND c.since > s.since AND s.cause = 'invalid_address';
	INSERT INTO suppression SELECT * FROM copied ON CONFLICT DO NOTHING"
