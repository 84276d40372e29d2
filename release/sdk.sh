#!/usr/bin/env bash
# Builds the TypeScript package's tarball and the Python package's wheel into an existing directory.
# Requires Node 26 and micromamba.
#
#   VERSION=1.2.3 release/sdk.sh dist
set -euo pipefail
out=$(realpath "$1")
cd "$(dirname "$0")/.."

version=$(release/version.sh)
sdk/install.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work"/{typescript,python}

sdk/typescript/node_modules/.bin/tsc -p sdk/typescript/tsconfig.build.json --outDir "$work/typescript/dist"
cp LICENSE sdk/typescript/package.json "$work/typescript"
(cd "$work/typescript" && npm pkg set "version=$version" && npm pkg delete devDependencies && npm pack --silent --pack-destination "$out" >/dev/null)

# Python writes the commit of a snapshot as a local version: 1.2.4.dev20270109120000+g0123456789ab.
[[ $version != *-dev.* ]] || version=${version/.g/+g}
cp -R LICENSE sdk/python/src "$work/python"
sed "s/^version = .*/version = \"$version\"/" sdk/python/pyproject.toml >"$work/python/pyproject.toml"
sdk/python/.tools/python -m build --quiet --wheel --no-isolation --outdir "$out" "$work/python" >/dev/null
