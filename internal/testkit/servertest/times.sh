#!/usr/bin/env bash
# Runs "go test" with the given arguments. Prints CPU time per package, including
# the subprocesses that its tests wait for, then the slowest tests by wall time.
set -euo pipefail
export LC_ALL=C # for decimal points

# go test -exec invokes this script for each test binary.
if [ "${1:-}" = -measured ]; then
	shift
	TIMEFORMAT='processor %U %S'
	time "$@"
	exit
fi

log=$(mktemp)
trap 'rm -f "$log"' EXIT
status=0
go test -v -exec "\"$(realpath "$0")\" -measured" "$@" >"$log" 2>&1 || status=$?
awk '
	$1 == "processor" { cpu = $2 + $3 }
	/^--- / { gsub(/[()s]/, "", $4); tests[++n] = $4 " " $3 }
	$1 == "ok" || $1 == "FAIL" && NF > 2 {
		if (cpu) printf "cpu       %8.1f s  wall %8s  %s\n", cpu, $3, $2
		for (i = 1; i <= n; i++) { split(tests[i], t, " "); if (t[1] >= 0.5) printf "test      %8.1f s  %s %s\n", t[1], $2, t[2] }
		n = cpu = 0
	}' "$log" | sort -k1,1 -k2,2rn
grep -E '^(--- FAIL|FAIL|panic:)' "$log" || true
exit "$status"
