#!/bin/sh
# Cancels a moved tenant's scheduled messages in its former region, and lists them in send-again.csv.
# Run it in a new directory, and in that same directory if you repeat it. See docs/operations/regions.md.
set -eu
umask 077

usage() {
	cat >&2 <<END
usage: $0 TENANT FORMER_REGION

Export the former region's URL as NOTIFIER_SERVER, and an API key that is confined to the tenant as NOTIFIER_API_KEY.
END
	exit 2
}

[ $# -eq 2 ] || usage
tenant=$1
from=$2

# A cancellation applies to the API key's tenant, so another key would cancel another tenant's messages.
notifier usage -tenant "$tenant" >/dev/null
notifier usage -tenant "not-$tenant" 2>&1 | grep -q 'its own tenant' ||
	{ echo "the API key must be confined to $tenant with tenant_only" >&2; exit 1; }

# Deliveries that wait for another reason, such as a retry, finish in the former region.
for reason in scheduled quiet_hours; do
	notifier list -state pending -reason $reason -since 1970-01-01 -csv >>waiting.csv
	notifier cancel -home "$from" -reason $reason -why "tenant moved" -yes
done
notifier list -state cancelled -since 1970-01-01 -csv >cancelled.csv
awk -F, 'NR == FNR { waited[$1]; next } $1 in waited' waiting.csv cancelled.csv >send-again.csv
