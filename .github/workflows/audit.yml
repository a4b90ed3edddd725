name: Audit
on:
  schedule:
    - cron: "41 4 * * *"
  pull_request:
    paths: ["**/packages.lock.json", clients/typescript/package-lock.json, src/RaftQueue.Server/Dashboard/lib/**]
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: make audit
