#!/usr/bin/env bash
# Installs TypeScript, Prettier and Oxlint in clients/typescript/node_modules, unless the locked versions are already there.
# Suites may run this at the same time.
#
# Usage: node-tools.sh. Needs node and npm.
set -euo pipefail
cd "$(dirname "$0")/../../clients/typescript"

exec 9<package-lock.json
if command -v flock >/dev/null; then flock 9; fi # macOS has no flock, but `make format` must work there.
if ! cmp -s package-lock.json node_modules/.installed-lock.json; then
  npm ci --no-audit --no-fund --ignore-scripts --prefer-offline
  cp package-lock.json node_modules/.installed-lock.json
fi
