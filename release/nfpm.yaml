# Defines the .deb and .rpm packages. Source paths are relative to the staging
# directory that release/build.sh prepares.
name: notifier
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: Notifier maintainers <maintainers@users.noreply.notifier.example>
description: |-
  At-most-once or at-least-once notification delivery
  notifier delivers push notifications, email, SMS and webhooks. A policy selects
  at-most-once or at-least-once delivery for each notification type, and the
  guarantee holds through crashes, lost responses and retried requests.
homepage: https://github.com/notifier/notifier
license: MIT

contents:
  - {src: binary/notifier, dst: /usr/bin/notifier, file_info: {mode: 0755}}
  - {src: common/deploy/notifier.service, dst: /usr/lib/systemd/system/notifier.service}

  # Only root can write to /etc/notifier, and only root and the service can read it.
  # New files inherit the service's group.
  - {dst: /etc/notifier, type: dir, file_info: {group: notifier, mode: 02750}}
  - {src: etc/notifier.yaml, dst: /etc/notifier/notifier.yaml, type: config|noreplace, file_info: {group: notifier, mode: 0640}}
  # Copied to /etc/notifier on first installation. Upgrades keep edits and deletions.
  - {src: etc/policies, dst: /usr/share/notifier/policies, type: tree}
  - {src: etc/templates, dst: /usr/share/notifier/templates, type: tree}
  # The modelines of the files above refer to these schemas.
  - {src: etc/schemas, dst: /usr/share/notifier/schemas, type: tree}

  - {src: notifier.1.gz, dst: /usr/share/man/man1/notifier.1.gz}
  - {src: common/completions/notifier.bash, dst: /usr/share/bash-completion/completions/notifier}
  - {src: common/completions/notifier.fish, dst: /usr/share/fish/vendor_completions.d/notifier.fish}
  - {src: common/completions/_notifier, dst: /usr/share/zsh/vendor-completions/_notifier, packager: deb}
  - {src: common/completions/_notifier, dst: /usr/share/zsh/site-functions/_notifier, packager: rpm}

  - {src: common/README.md, dst: /usr/share/doc/notifier/README.md}
  - {src: common/CHANGELOG.md, dst: /usr/share/doc/notifier/CHANGELOG.md}
  - {src: binary/THIRD_PARTY_LICENSES, dst: /usr/share/doc/notifier/THIRD_PARTY_LICENSES, file_info: {mode: 0644}}
  - {src: common/api, dst: /usr/share/doc/notifier/api, type: tree}
  - {src: common/proto, dst: /usr/share/doc/notifier/proto, type: tree}
  - {src: common/examples, dst: /usr/share/doc/notifier/examples, type: tree}
  - {src: common/deploy, dst: /usr/share/doc/notifier/deploy, type: tree}
  - {src: common/LICENSE, dst: /usr/share/doc/notifier/copyright, packager: deb}
  - {src: common/LICENSE, dst: /usr/share/licenses/notifier/LICENSE, type: license, packager: rpm}

scripts:
  preinstall: scripts/preinstall.sh
  postinstall: scripts/postinstall.sh
  preremove: scripts/preremove.sh
  postremove: scripts/postremove.sh

overrides:
  deb: {depends: [ca-certificates, init-system-helpers, tzdata]}
  rpm: {depends: [ca-certificates, /usr/sbin/useradd, tzdata]}

deb: {predepends: [passwd]}
rpm: {buildhost: localhost, summary: At-most-once or at-least-once notification delivery}
