#!/usr/bin/env bash
# Installs Redis 6.2, Redis 7.2.4 and Valkey from conda-forge into the given directory, each as
# NAME/redis-server. Requires micromamba, unless you supply the binaries:
#
#	NOTIFIER_REDIS_6=/path/to/redis-server NOTIFIER_REDIS_7_2=/path/to/redis-server \
#		NOTIFIER_VALKEY=/path/to/valkey-server make interop
set -euo pipefail
cd "$1"

# install_server NAME PACKAGE PROGRAM OWN VARIABLE installs one server. OWN is the value of
# the environment variable VARIABLE: an optional path to an existing binary.
install_server() {
	local name=$1 package=$2 program=$3 own=$4 variable=$5
	mkdir -p "$name"
	if [ -n "$own" ]; then
		ln -sfn "$own" "$name/redis-server"
		return
	fi
	[ ! -x "$name/redis-server" ] || return 0
	command -v micromamba >/dev/null || {
		echo "make interop needs $package: install micromamba to fetch it from conda-forge, or set $variable to the path of $program" >&2
		exit 1
	}
	micromamba create -y -q -p "$PWD/$name.env" --override-channels -c conda-forge "$package" >&2
	ln -sfn "$PWD/$name.env/bin/$program" "$name/redis-server"
}

install_server redis-6 redis-server=6.2 redis-server "${NOTIFIER_REDIS_6:-}" NOTIFIER_REDIS_6
install_server redis-7.2 redis-server=7.2.4 redis-server "${NOTIFIER_REDIS_7_2:-}" NOTIFIER_REDIS_7_2
install_server valkey valkey-server valkey-server "${NOTIFIER_VALKEY:-}" NOTIFIER_VALKEY
