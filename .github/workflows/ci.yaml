name: CI
on:
  pull_request:
  push:
    branches: [main]
    tags: ["v?[0-9]+.[0-9]+.[0-9]+*"]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      # The tests create namespaces and mounts, and need an init that reaps orphans.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory "$PWD"
      # Package.resolved is not in git, so that each run gets the newest fixes. The cache's key needs it before .build exists.
      # zstd is installed first because a cache is found only with the compressor that saved it.
      - name: Choose the versions of the dependencies
        run: |
          apt-get update && apt-get install --yes --no-install-recommends zstd
          swift package --scratch-path /tmp/resolve resolve
          mkdir -p .build
          { swift --version 2>&1; dpkg-query --show; } >.build/toolchain.txt
      # SwiftPM compares paths and file times. The dependencies' sources are cached with their build, so they keep their times. Our own
      # sources get new times from the checkout, and are compiled again. A release is built from scratch.
      - if: github.ref_type != 'tag'
        uses: actions/cache@v4
        with:
          key: swift-${{ runner.arch }}-${{ hashFiles('.build/toolchain.txt', 'Package.resolved', 'Package.swift', 'script/packages.sh') }}
          path: |
            .build/*-linux-gnu
            .build/*.yaml
            .build/artifacts
            .build/build.db
            .build/checkouts
            .build/plugins
            .build/repositories
            .build/workspace-state.json
      - run: .ci/run
      - name: Package the tested programs, whose version must match the tag
        if: github.ref_type == 'tag'
        run: |
          script/package --programs .build/bolt --output packages --test quick
          ls packages/rustfs-metadata_"${GITHUB_REF_NAME#v}"_*.tar.gz
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with: {name: packages, path: packages, compression-level: 0}
  publish:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with: {name: packages, path: packages}
      - run: gh release create "$GITHUB_REF_NAME" packages/* --verify-tag --prerelease="$PRERELEASE" --notes "See CHANGELOG.md."
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
