#!/usr/bin/env bash
# Prints the hash of the source's commit, its Unix time and its release tags, on one line.
# It works in a clone of any depth, and in a source archive made by "git archive".
set -euo pipefail
cd "$(dirname "$0")/.."

# "git archive" fills in this placeholder (see .gitattributes). For an untagged commit, the
# third field is empty or has a suffix, as in v1.2.3-4-gabcdef, so it matches no release.
# shellcheck disable=SC2016
archived='$Format:%H %ct %(describe:tags=true,match=v[0-9]*)$'

if [[ $archived != \$* ]]; then
	echo "$archived"
elif [ -e .git ]; then
	commit=$(git log -1 --no-show-signature --format='%H %ct')
	tags=$(git tag --points-at HEAD --list 'v[0-9]*' | tr '\n' ' ')
	echo "$commit $tags"
else
	echo 'cannot identify the commit: build from a git clone, or from an archive made by "git archive"' >&2
	exit 1
fi
