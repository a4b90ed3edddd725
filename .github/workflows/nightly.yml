name: Nightly
on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        suites: [all, soak]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the previous release is built from the history
          persist-credentials: false
      - run: .github/debian/run.sh timeout 345m .ci/run ${{ matrix.suites }} # ends in time to upload the logs
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.suites }}
          path: out/logs.tar.gz
