#!/bin/sh
# Installs packages without starting their services: install.sh MANAGER PACKAGE...
# It ignores failures, because the caller checks which programs are installed afterwards.
manager=$1
shift

if [ "$manager" = apt-get ]; then
	# Exit status 101 from policy-rc.d stops Debian from starting services. An existing
	# policy is left unchanged.
	policy=/usr/sbin/policy-rc.d
	if [ ! -e "$policy" ]; then
		trap 'rm -f "$policy"' EXIT
		trap 'exit 1' HUP INT TERM
		printf '#!/bin/sh\nexit 101\n' >"$policy"
		chmod 755 "$policy"
	fi
	apt-get update -q
fi

# With several packages in one command, an unknown name would prevent all of them.
for package; do
	case $manager in
	apt-get) RUNLEVEL=1 DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends --no-remove "$package" ;;
	dnf) dnf install -y "$package" ;;
	brew) brew install "$package" ;;
	esac
done
exit 0
