#!/usr/bin/env bash
# Runs a test binary with the tests that were selected for its package, because "go test -run" applies one pattern to
# all packages. "go test -exec" starts this script in the package's directory. THOROUGH_SELECTION is the output of
# "go run ./internal/testkit/servertest/thorough".
set -euo pipefail
root=$(dirname "$0")/../../../..
binary=$1
shift

while read -r dir pattern; do
	if [ "$root/$dir" -ef . ]; then
		tests=$pattern
	fi
done <<<"$THOROUGH_SELECTION"
# A -run flag in the remaining arguments overrides the selection.
exec "$binary" -test.run="${tests:?THOROUGH_SELECTION has no line for $PWD}" "$@"
