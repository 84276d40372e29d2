#!/usr/bin/env bash
# Prints the version of the source without the leading v. VERSION overrides it.
#
# If the newest release in CHANGELOG.md is 1.2.3, the commit tagged v1.2.3 has that version.
# Any other source is a snapshot, 1.2.4-dev.TIME.gHASH, with ".dirty" appended if it has
# uncommitted changes.
#
# A snapshot is a prerelease of the next patch release, because semver ignores a "+" suffix
# when it compares versions, and an image tag cannot contain one. It includes the commit's
# time, because shallow clones and source archives cannot count commits.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() { echo "$*" >&2; exit 1; }

if [ -n "${VERSION:-}" ]; then
	version=${VERSION#v}
	[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?(\+[0-9A-Za-z.]+)?$ ]] ||
		fail "invalid package version \"$version\": use a form such as 1.2.3, 1.2.3-rc.1 or 1.2.3+4.gabcdef"
	echo "$version"
	exit
fi

heading=$(awk '/^## / && $2 != "Unreleased" { print; exit }' CHANGELOG.md)
pattern='^## ([0-9]+\.[0-9]+\.[0-9]+) - [0-9]{4}-[0-9]{2}-[0-9]{2}$'
[[ $heading =~ $pattern ]] || fail "invalid release heading \"$heading\" in CHANGELOG.md: use the form \"## 1.2.3 - 2026-01-31\""
release=${BASH_REMATCH[1]}

source=$(release/commit.sh)
read -r commit seconds tags <<<"$source"
changes=
[ ! -e .git ] || changes=$(git status --porcelain)

if [[ " $tags " == *" v$release "* && -z $changes ]]; then
	echo "$release"
	exit
fi

IFS=. read -r major minor patch <<<"$release"
# GNU date takes the time with -d, and macOS's with -r.
time=$(date -u -d "@$seconds" +%Y%m%d%H%M%S 2>/dev/null || date -u -r "$seconds" +%Y%m%d%H%M%S)
echo "$major.$minor.$((patch + 1))-dev.$time.g${commit:0:12}${changes:+.dirty}"
