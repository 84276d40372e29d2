#!/bin/sh
# Checks that each of an application's idempotency keys became exactly one notification. KEYS is
# a text file with one key per line. The flags, NOTIFIER_SERVER and NOTIFIER_API_KEY are those of
# "notifier list".
#
# Prints a line for each key that is missing, repeated or invalid, and then exits with 3. Any other
# nonzero exit code means that the check did not finish.
#
# To find repeats, list the keys of a period that is longer than the type's dedupe_window.
set -u
export LC_ALL=C

usage() {
	echo 'usage: intents.sh KEYS [-server URL] [-type TYPE]' >&2
	exit 2
}

fail() {
	printf 'intents.sh: %s\n' "$1" >&2
	exit 1
}

# Other flags of "notifier list", such as -since and -limit, would hide notifications.
check_flags() {
	while [ $# -gt 0 ]; do
		case $1 in
		-server=* | -type=*) ;;
		-server | -type)
			[ $# -gt 1 ] || usage
			shift
			;;
		*) usage ;;
		esac
		shift
	done
}

case ${1-} in '' | -*) usage ;; esac
keys=$1
shift
check_flags "$@"

work=${TMPDIR:-/tmp}/intents.$$.$(date +%Y%m%d%H%M%S)
mkdir -m 700 "$work" || fail 'cannot create a temporary directory: set TMPDIR'
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT PIPE TERM

# Convert the keys to lines that any awk can read. PowerShell and Excel write UTF-16 with a byte order mark.
cat "$keys" >"$work/original" || fail "cannot read $keys"
first_bytes=$(od -An -tx1 -N2 "$work/original" | tr -d ' \t')
case $first_bytes in
fffe | feff) iconv -f UTF-16 -t UTF-8 ;;
*) cat ;;
esac <"$work/original" >"$work/text" || fail "cannot decode $keys: save it as UTF-8"
[ "$(tr -cd '\000' <"$work/text" | wc -c)" -eq 0 ] || fail "$keys contains NUL bytes: save it as UTF-8 text"
tr '\r' '\n' <"$work/text" >"$work/keys" || fail "cannot copy $keys"

# Export everything that is retained. The default of seven days would hide the first of two sends.
# After a success, standard error has only advice for spreadsheet users.
if ! notifier list -since 1970-01-01T00:00:00Z -csv "$@" >"$work/export" 2>"$work/errors"; then
	cat "$work/errors" >&2
	fail 'the export failed, so no key was checked'
fi
[ -z "$(tail -c 1 "$work/export")" ] || fail 'the export ends within a row, so no key was checked'

findings=$(KEYS=$work/keys KEYS_NAME=$keys awk '
	function warn(message) {
		print "intents.sh: " message | "cat >&2"
		close("cat >&2")
	}

	function fail(message) {
		warn(message)
		failed = 1
		exit 1
	}

	# escape returns a key as the export writes it, with an apostrophe wherever a spreadsheet could read a formula.
	function escape(key,    parts, count, i, escaped) {
		count = split(key, parts, ";")
		for (i = 1; i <= count; i++) {
			if (i > 1) escaped = escaped ";"
			if (parts[i] ~ /^[ "]*[-+=@]/) escaped = escaped "\047"
			escaped = escaped parts[i]
		}
		return escaped
	}

	function add_key(key,    escaped) {
		if (index(key, "\357\273\277") == 1) key = substr(key, 4) # a byte order mark
		sub(/^[ \t]+/, "", key)
		sub(/[ \t]+$/, "", key)
		if (key == "") return
		escaped = escape(key)
		if (!(escaped in original)) {
			original[escaped] = key ""
			ordered[++total] = escaped
		} else if (original[escaped] != key "") {
			fail("the export cannot distinguish the keys " original[escaped] " and " key ": remove both, and check them with notifier status -key")
		}
	}

	# split_row splits a CSV row into cells, and returns their number, or 0 if a quote is not closed.
	function split_row(row, cells,    parts, count, i, cell, found) {
		if (!index(row, "\"")) return split(row, cells, ",")
		count = split(row, parts, ",")
		for (i = 1; i <= count; i++) {
			cell = parts[i]
			if (cell ~ /^"/) {
				while (gsub(/"/, "\"", cell) % 2) {
					if (++i > count) return 0
					cell = cell "," parts[i]
				}
				cell = substr(cell, 2, length(cell) - 2)
				gsub(/""/, "\"", cell)
			}
			cells[++found] = cell
		}
		return found
	}

	BEGIN {
		while ((status = (getline line < ENVIRON["KEYS"])) > 0) add_key(line)
		if (status < 0) fail("cannot read the copy of " ENVIRON["KEYS_NAME"])
		if (!total) fail(ENVIRON["KEYS_NAME"] " has no keys: check the query that wrote it")
	}

	NR == 1 {
		columns = split_row($0, cells)
		for (i = 1; i <= columns; i++) {
			if (cells[i] == "key") key_column = i
			if (cells[i] == "notification") id_column = i
		}
		if (!key_column || !id_column) fail("the export lacks the column key or notification")
		next
	}

	# The export has a row per delivery, so count distinct notifications.
	{
		if (split_row($0, cells) != columns) fail("line " NR " of the export is malformed")
		key = cells[key_column]
		id = cells[id_column]
		if (!(key in original)) next
		if (!(key in ids)) {
			ids[key] = id
			matched++
		} else if (!index(ids[key], id)) {
			ids[key] = id " " ids[key] # the export starts with the newest
		}
	}

	END {
		if (failed) exit 1
		if (!NR) fail("the export has no header")
		for (i = 1; i <= total; i++) {
			escaped = ordered[i]
			key = original[escaped]
			if (length(key) > 255 || key ~ /[^ -~]/) {
				gsub(/[^ -~]/, "?", key)
				print "invalid\t" key
			} else if (!(escaped in ids)) {
				print "missing\t" key
			} else if (index(ids[escaped], " ")) {
				print "repeated\t" key "\t" ids[escaped]
			}
		}
		if (!matched) warn("no key was found: check the server, the tenant of the API key, and that each line has only a key")
	}
' <"$work/export") || exit 1

[ -n "$findings" ] || exit 0
printf '%s\n' "$findings" || fail 'cannot print the findings'
exit 3
