#!/bin/sh
# Usage: NOTIFIER_API_KEY=KEY sh erase.sh TENANT
#
# Cancels a tenant's unfinished messages, exports this month's usage to TENANT-usage-MONTH.csv, and
# erases every recipient, which cannot be undone. It stops unless the API key is confined to the
# tenant, and is safe to repeat. See "Remove a customer" in docs/guides/recipes.md.
#
# If a recipient is not erased, such as one whose ID contains a comma, run
# "notifier forget -recipient ID" with the same API key. Erasure does not change usage, so you can
# still export earlier months.
set -eu
tenant=${1:?usage: erase.sh TENANT}

notifier usage -tenant "$tenant" >/dev/null
if ! notifier usage -tenant "not-$tenant" 2>&1 | grep -q 'its own tenant'; then
	echo "the API key must be confined to $tenant with tenant_only" >&2
	exit 1
fi

notifier cancel -state pending -why "customer removed" -yes
usage=$(notifier usage -csv)
printf '%s\n' "$usage" >"$tenant-usage-$(date -u +%Y-%m).csv"

rows=$(mktemp)
trap 'rm "$rows"' EXIT
notifier list -since 1970-01-01 -csv >"$rows"
cut -d, -f5 "$rows" | sed "1d; s/^'//; /^$/d" | sort -u |
	while IFS= read -r id; do notifier forget -recipient "$id" -yes; done
notifier list -since 1970-01-01 -csv >"$rows"
awk -F, 'NR > 1 && $5 != "" { print "not erased: " $0; failed = 1 } END { exit failed }' "$rows"
echo "every recipient of $tenant is erased"
