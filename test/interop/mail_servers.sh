#!/usr/bin/env bash
# Unpacks Debian's Postfix, Exim and msmtpd into mail-servers in the given directory. They are not
# installed, because the packages conflict, replace the system's mail server and start a service.
set -euo pipefail
cd "$1"

if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
	echo "make interop needs root on Debian 12 to run Postfix, Exim and msmtpd; to omit their tests, add ARGS='-skip TestMailServer'" >&2
	exit 0
fi

# Exim requires a user of its own, which libnss-wrapper imitates.
needed=(libdb5.3 libgnutls-dane0 libicu72 libidn12 libnsl2 libnss-wrapper libsasl2-2 libsecret-1-0 netbase python3)
if [ "$(dpkg-query -W -f '${Status}\n' "${needed[@]}" 2>/dev/null | grep -c ' installed$')" -ne "${#needed[@]}" ]; then
	{ apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends --no-upgrade "${needed[@]}"; } >&2
fi

[ ! -d mail-servers ] || exit 0
work=$(mktemp -d "$PWD/mail-servers.XXXXXX")
trap 'rm -rf "$work"' EXIT
download() { (cd "$work" && apt-get download -q -o APT::Sandbox::User=root postfix exim4-daemon-light msmtp-mta); }
{ download || { apt-get update -q && download; }; } >&2
for package in "$work"/*.deb; do
	dpkg --extract "$package" "$work/root"
done
mkdir "$work/programs"
cp -L "$work"/root/usr/lib/postfix/{*.so,sbin/*} "$work/root/usr/sbin/exim4" "$work/root/usr/bin/msmtpd" "$work/programs"
chmod 755 "$work"/programs/* # without Exim's setuid bit
mv "$work/programs" mail-servers
