name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # from release.yml

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The tests install their servers from Debian packages, as root. They use /dev/shm only if it has
    # 6 GB free and allows executables. Chromium's sandbox needs SYS_ADMIN to create namespaces.
    container:
      image: golang:1.27-bookworm
      options: --init --tmpfs /dev/shm:rw,exec,size=7g,mode=1777 --cap-add SYS_ADMIN
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # The checkout belongs to the runner's user, not the container's.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # For "make lint", "make sdk" and "make interop". Debian 12 has only Node 18, and no Redis 6.2 or Valkey.
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run

  # The container commands in docs/operations/install.md, with Docker.
  image:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: .github/test-image.sh

  # The README's "make test", and then the tests that it samples, on macOS and with the newest Go. They install their own servers.
  test:
    name: make test (${{ matrix.os }}, Go ${{ matrix.go }})
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - {os: macos-latest, go: '1.27'}
          - {os: ubuntu-latest, go: stable}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: ${{ matrix.go }}
          check-latest: true
      - run: make test
      - run: make thorough
