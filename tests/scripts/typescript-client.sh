#!/usr/bin/env bash
# Builds clients/typescript into DIRECTORY/node_modules/raftqueue, so that the scripts in DIRECTORY can import "raftqueue". Node.js
# resolves packages from a script's real location, so copy the scripts there. Suites may run this at the same time.
#
# Usage: typescript-client.sh DIRECTORY. Needs node and npm.
set -euo pipefail
package="$(realpath -m "${1:?usage: typescript-client.sh DIRECTORY}")/node_modules/raftqueue"
cd "$(dirname "$0")/../../clients/typescript"

exec 9<package-lock.json
flock 9
if ! cmp -s package-lock.json node_modules/.installed-lock.json; then
  npm ci --no-audit --no-fund --ignore-scripts --prefer-offline
  cp package-lock.json node_modules/.installed-lock.json
fi
node_modules/.bin/tsc --outDir "$package/dist"
cp package.json "$package"
