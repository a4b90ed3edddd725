name: Nightly
on:
  schedule:
    - cron: "23 1 * * 1-6"
    - cron: "23 1 * * 0" # the weekly tier
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suites:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      TIER: ${{ github.event.schedule == '23 1 * * 0' && 'weekly' || 'soak' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the previous release is built from the history
          persist-credentials: false
      - run: .github/debian/run.sh timeout 345m .ci/run "$TIER" ${{ matrix.part }}/6 # ends in time to upload the logs
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: record-${{ matrix.part }}
          path: out/records
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: soak-logs-${{ matrix.part }}
          path: out/logs.tar.gz
