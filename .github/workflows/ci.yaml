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
