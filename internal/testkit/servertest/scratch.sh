#!/usr/bin/env bash
# Runs a command with its own TMPDIR and removes that directory afterwards. If a
# run is killed, the next run cleans up on Linux. The command does not inherit the variables
# that select the user's own servers and credentials.
#
#	internal/testkit/servertest/scratch.sh [-memory] go test ./...
#
# With -memory, the directory is in /dev/shm unless TMPDIR is set, or /dev/shm is too
# small or forbids executables. Databases keep their production settings, but fsync
# returns at once. Crash tests lose nothing by that, because the page cache also survives
# a killed process. The Go tools and the tests also collect garbage less often. Benchmarks
# must not use -memory.
set -euo pipefail

for name in $(compgen -e); do
	case $name in
	NOTIFIER_SERVER | NOTIFIER_GRPC | NOTIFIER_API_KEY* | NOTIFIER_ALLOW_KEYLESS | NOTIFIER_KEY_* | NOTIFIER_RELAY_* | DATABASE_URL | \
		PG* | REDIS* | OTEL_* | AWS_* | GOOGLE_* | GCE_*) unset "$name" ;;
	esac
done
export PSQLRC=/dev/null
# Downloads may need the user's proxy, but curl would also use it for the tests' servers.
no_proxy=${no_proxy:-${NO_PROXY:-}}
[ "$no_proxy" = '*' ] || no_proxy=127.0.0.1,localhost${no_proxy:+,$no_proxy}
export no_proxy

# Tests compare paths. On macOS, TMPDIR contains a symbolic link and ends in a slash.
mkdir -p "${TMPDIR:-/tmp}"
parent=$(cd "${TMPDIR:-/tmp}" && pwd -P)
if [ "$1" = -memory ]; then
	shift
	export GOGC=${GOGC:-400} GOMEMLIMIT=${GOMEMLIMIT:-1GiB}
	free_kib=$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }') || true
	if [ -z "${TMPDIR:-}" ] && [ "${free_kib:-0}" -ge $((6 << 20)) ] && ! grep -qs ' /dev/shm .*noexec' /proc/mounts; then
		parent=/dev/shm
	fi
fi

# Use the first unlocked numbered directory rather than a random one, because go test
# reuses cached results only if TMPDIR is unchanged. Child processes inherit the
# directory lock, so it is held until the last one exits.
lock_numbered_directory() {
	for n in {1..99}; do
		scratch=$parent/notifier-scratch-$(id -u)-$n
		# The previous owner can remove the directory after any step until it is locked.
		if mkdir -p "$scratch" && exec 9<"$scratch" && flock --nonblock 9 && [ /proc/self/fd/9 -ef "$scratch" ]; then return; fi
	done 2>/dev/null
	return 1
}
if ! { command -v flock >/dev/null && [ -d /proc/self/fd ] && lock_numbered_directory; }; then
	scratch=$(mktemp -d "$parent/notifier.XXXXXX")
fi
trap 'rm -rf "$scratch"' EXIT
rm -rf "${scratch:?}"/*
# Servers that run as another user need to traverse the directory.
chmod 711 "$scratch"
TMPDIR=$scratch "$@"
