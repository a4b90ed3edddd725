name: Soak
on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .github/debian/run.sh timeout 345m make soak # ends in time to upload the logs
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: out/logs.tar.gz
