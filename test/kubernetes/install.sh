#!/usr/bin/env bash
# Installs the Kubernetes control plane, etcd, kubectl and Helm from conda-forge into the
# user's cache directory, unless they are there, and prints the directory of the programs.
set -euo pipefail

packages=(kubernetes-server=1.34 kubernetes-client=1.34 etcd=3 kubernetes-helm=4.2.0)
prefix=${XDG_CACHE_HOME:-$HOME/.cache}/notifier-kubernetes/$(sha256sum <<<"${packages[*]}" | cut -c1-16)
if [ ! -e "$prefix/installed" ]; then
	command -v micromamba >/dev/null || { echo "make kubernetes needs micromamba to fetch ${packages[*]} from conda-forge" >&2; exit 1; }
	rm -rf "$prefix"
	micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "${packages[@]}" >&2
	touch "$prefix/installed"
fi
echo "$prefix/bin"
