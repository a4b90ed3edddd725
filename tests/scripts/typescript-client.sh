#!/usr/bin/env bash
# Builds clients/typescript into DIRECTORY/node_modules/raftqueue, so that the scripts in DIRECTORY can import "raftqueue". Node.js
# resolves packages from a script's real location, so copy the scripts there. Suites may run this at the same time.
#
# Usage: typescript-client.sh DIRECTORY. Needs node and npm.
set -euo pipefail
package="$(realpath -m "${1:?usage: typescript-client.sh DIRECTORY}")/node_modules/raftqueue"
cd "$(dirname "$0")/../../clients/typescript"

../../tests/scripts/node-tools.sh
npm run --silent build -- "$package/dist"
cp package.json "$package"
