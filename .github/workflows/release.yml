# Publishes the packages of a tag as a GitHub release. See docs/development/releasing.md.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: release/check-tag.sh "$GITHUB_REF_NAME"

  ci:
    needs: tag
    uses: ./.github/workflows/ci.yml

  packages:
    needs: tag
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: '1.26'
          check-latest: true # the latest patch, not the one in go.mod or the runner's cache
          cache: false
      - run: make release
      - name: Install the .deb and check its version
        run: |
          sudo dpkg --install "dist/notifier_${GITHUB_REF_NAME#v}_amd64.deb"
          notifier version | grep -F "notifier $GITHUB_REF_NAME,"
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist/
          if-no-files-found: error

  # The image is tested, but not pushed to a registry.
  image:
    needs: tag
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: docker build -f deploy/Dockerfile -t notifier --build-arg VERSION="v$(release/version.sh)" --build-arg COMMIT="$(git rev-parse HEAD)" .
      - run: docker run --rm notifier version | grep -F "notifier $GITHUB_REF_NAME,"
      - run: docker run --rm notifier demo -once

  # Only this job can write to the repository, and it runs none of the repository's code.
  publish:
    needs: [ci, packages, image]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: sha256sum --check SHA256SUMS
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "notifier ${GITHUB_REF_NAME#v}" --notes "Read the [changelog]($changelog) before you upgrade."
