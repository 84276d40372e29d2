#!/bin/sh
# Exports each day that ended three to five days ago to DIRECTORY/DAY.jsonl, unless that file exists.
# Days are in UTC. Run it every night. See "Export" in docs/operations/privacy.md.
#
# A day's file appears only when it is complete, and is never replaced. It is empty for a day without notifications.
# A failed export leaves DAY.incomplete.*, which you can delete once the day has a complete file.
set -eu
umask 077

if [ $# -ne 1 ] || [ ! -d "$1" ]; then
	echo "usage: $0 DIRECTORY (an existing one, for one tenant and region)" >&2
	exit 2
fi
directory=$1
now=$(date +%s)

# days_ago prints a date, with GNU's or BSD's options.
days_ago() {
	seconds=$((now - $1 * 86400))
	date -u -d "@$seconds" +%Y-%m-%d 2>/dev/null || date -u -r "$seconds" +%Y-%m-%d
}

# export_period writes to a file, and fails unless that file is complete and on disk. It sets warnings.
export_period() {
	warnings=$(notifier export -since "$1" -until "$2" 2>&1 >"$3") && complete=true || complete=false
	[ -z "$warnings" ] || printf '%s: %s\n' "$1" "$warnings" >&2
	case $warnings in *'may be incomplete'*) complete=false ;; esac # retention.records is too short
	"$complete" && sync "$3"
}

status=0
for age in 6 5 4; do
	day=$(days_ago "$age")
	next=$(days_ago $((age - 1)))
	[ ! -e "$directory/$day.jsonl" ] || continue
	file=$(mktemp "$directory/$day.incomplete.XXXXXX")
	if export_period "$day" "$next" "$file"; then
		mv "$file" "$directory/$day.jsonl"
		case $warnings in *'no outcome yet'*) status=1 ;; esac # someone must export this day again
	else
		status=1
		[ -s "$file" ] || rm "$file" # otherwise it may hold content that the ledger is about to delete
	fi
done
exit "$status"
