#!/usr/bin/env bash
# Fails unless the checkout can be published under the given tag, which must agree with the
# changelog and the Helm chart.
#
#   release/check-tag.sh v1.2.3
set -euo pipefail
cd "$(dirname "$0")/.."

tag=${1:?usage: release/check-tag.sh TAG}
fail() { echo "cannot release $tag: $*" >&2; exit 1; }

[[ $tag =~ ^v[0-9]+\.[0-9]+\.[0-9]+$ ]] || fail 'use a tag of the form v1.2.3'

version=$(VERSION='' release/version.sh)
[ "$tag" = "v$version" ] ||
	fail "the checkout has version $version; the tag must name the newest release in CHANGELOG.md and point to HEAD, with no uncommitted changes"

unreleased=$(awk '/^## / { section = $2; next } section == "Unreleased" && NF' CHANGELOG.md)
[ -z "$unreleased" ] || fail "CHANGELOG.md has entries under Unreleased; move them to $version"

chart=deploy/helm/notifier/Chart.yaml
grep -qxF "version: $version" "$chart" || fail "set \"version: $version\" in $chart"
