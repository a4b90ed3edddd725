name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      suites:
        description: The tier of .ci/run
        type: string
        required: true
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4] # the analyzers, the short tests and the long tests are in different parts
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the previous release is built from the history
          persist-credentials: false
      # The timeout leaves time to upload the logs.
      - run: .github/debian/run.sh timeout 345m .ci/run ${{ inputs.suites || 'core' }} ${{ matrix.part }}/4
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.part }}
          path: out/logs.tar.gz

  smoke:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: linux-arm64, runner: ubuntu-24.04-arm }
          - { system: osx-arm64, runner: macos-latest }
          - { system: win-x64, runner: windows-latest }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - run: dotnet publish src/RaftQueue -c Release -r ${{ matrix.system }} -o out/program
      - run: python tests/integration/smoke/run.py out/program
