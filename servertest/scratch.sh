#!/usr/bin/env bash
# Runs a command with its own TMPDIR and removes that directory afterwards. If a
# run is killed, the next run cleans up.
#
#	servertest/scratch.sh [-memory] go test ./...
#
# With -memory, the directory is in /dev/shm unless TMPDIR is set, or /dev/shm is too
# small or forbids executables. Databases keep their production settings, but fsync
# returns at once. Crash tests lose nothing by that, because the page cache also survives
# a killed process. Benchmarks must use the disk.
set -euo pipefail

parent=${TMPDIR:-/tmp}
if [ "$1" = -memory ]; then
	shift
	free_kib=$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }') || true
	if [ -z "${TMPDIR:-}" ] && [ "${free_kib:-0}" -ge $((6 << 20)) ] && ! grep -qs ' /dev/shm .*noexec' /proc/mounts; then
		parent=/dev/shm
	fi
fi

# Use the first unlocked numbered directory rather than a random one, because go test
# reuses cached results only if TMPDIR is unchanged. Child processes inherit the
# directory lock, so it is held until the last one exits.
for n in {1..99}; do
	scratch=$parent/notifier-scratch-$(id -u)-$n
	mkdir -p "$scratch"
	exec 9<"$scratch"
	command -v flock >/dev/null || break
	# The previous owner may have removed the directory before it was locked.
	if flock --nonblock 9 && [ "/proc/self/fd/9" -ef "$scratch" ]; then break; fi
done
trap 'rm -rf "$scratch"' EXIT
rm -rf "${scratch:?}"/*
# Servers that run as another user need to traverse the directory.
chmod 711 "$scratch"
TMPDIR=$scratch "$@"
