#!/usr/bin/env bash
# Installs the tools that build, lint and test the TypeScript and Python packages, unless they are in the user's cache
# directory. typescript/node_modules and python/.tools link to them.
set -euo pipefail
cd "$(dirname "$0")"

python_packages=(python=3.11 ruff=0.16.9 mypy=2.3.0 hatchling=1.32.4 python-build=1.6.1 pip psycopg=3.3.3)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/notifier-sdk
node_tools=$cache/node-$(sha256sum <typescript/package-lock.json | cut -c1-16)
python_tools=$cache/python-$(sha256sum <<<"${python_packages[*]}" | cut -c1-16)

if [ ! -e "$node_tools/installed" ]; then
	[ "$(node -p 'parseInt(process.versions.node)')" -ge 26 ] || { echo "the TypeScript package needs Node 26 or later" >&2; exit 1; }
	mkdir -p "$node_tools"
	cp typescript/package{,-lock}.json "$node_tools"
	(cd "$node_tools" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
	touch "$node_tools/installed"
fi
[ -L typescript/node_modules ] || rm -rf typescript/node_modules
ln -sfn "$node_tools/node_modules" typescript/node_modules

if [ ! -e "$python_tools/installed" ]; then
	command -v micromamba >/dev/null || { echo "the Python package needs micromamba to fetch ${python_packages[*]} from conda-forge" >&2; exit 1; }
	rm -rf "$python_tools"
	micromamba create -q -y -p "$python_tools" --override-channels -c conda-forge "${python_packages[@]}" >&2
	touch "$python_tools/installed"
fi
ln -sfn "$python_tools/bin" python/.tools
