name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    with:
      suites: all

  audit:
    uses: ./.github/workflows/audit.yml

  soak:
    uses: ./.github/workflows/nightly.yml

  # The changelog must be dated.
  changelog:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: "! grep '^## .*Unreleased' CHANGELOG.md"

  # A machine builds the native executable and the image only for its own architecture.
  build:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, systems: linux-x64 osx-arm64 win-x64, files: "*" }
          - { runner: ubuntu-24.04-arm, systems: linux-arm64, files: "*-linux-arm64*" }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .github/debian/run.sh .github/debian/release.sh "$GITHUB_REF_NAME" "${{ matrix.systems }}"
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ runner.arch }}
          path: out/release/${{ matrix.files }}
          if-no-files-found: error

  smoke:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { archive: linux-x64.tar.gz, runner: ubuntu-24.04 }
          - { archive: linux-arm64.tar.gz, runner: ubuntu-24.04-arm }
          - { archive: osx-arm64.tar.gz, runner: macos-latest }
          - { archive: win-x64.zip, runner: windows-latest }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - uses: actions/download-artifact@v5
        with: { pattern: release-*, merge-multiple: true, path: out/release }
      - run: python tests/integration/smoke/run.py out/release/*-${{ matrix.archive }}

  # Only this job has write permissions, and it runs no code from the repository or its dependencies.
  draft:
    needs: [ci, audit, soak, changelog, smoke]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
        with: { pattern: release-*, merge-multiple: true }
      - run: sha256sum --check SHA256SUMS && sha256sum -- *-linux-arm64* >>SHA256SUMS
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --prerelease="$PRERELEASE" --notes "See CHANGELOG.md." ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
