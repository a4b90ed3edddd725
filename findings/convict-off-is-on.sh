#!/usr/bin/env bash
# convict for Node.js parses SEND=0, no and off as true for a Boolean setting, and LIMIT=5,000 as 5. A feature disabled this way
# in the environment stays enabled, and validate() passes. Before validation, every string except "false" becomes true, and
# numbers are truncated. The same applies to strings in files.
# Do: write "false" to disable a setting, and use only digits in numbers.
# Seen with convict 6.2.5 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund convict@6.2.5
cat >settings.mjs <<'PROGRAM'
import convict from 'convict';

const read = (env, file = {}) => {
  const config = convict({
    send: { format: Boolean, default: true, env: 'SEND' },
    limit: { format: 'int', default: 100, env: 'LIMIT' },
  }, { env, args: [] });
  try {
    return JSON.stringify(config.load(file).validate().getProperties());
  } catch (error) {
    return error.message;
  }
};

for (const SEND of ['false', '0', 'no', 'off']) {
  console.log(`SEND=${SEND}: ${read({ SEND })}`);
}
for (const LIMIT of ['5000', '5,000', '1e3']) {
  console.log(`LIMIT=${LIMIT}: ${read({ LIMIT })}`);
}
console.log(`"off" in a file: ${read({}, { send: 'off' })}`);
PROGRAM
node settings.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
SEND=false: {"send":false,"limit":100}
SEND=0: {"send":true,"limit":100}
SEND=no: {"send":true,"limit":100}
SEND=off: {"send":true,"limit":100}
LIMIT=5000: {"send":true,"limit":5000}
LIMIT=5,000: {"send":true,"limit":5}
LIMIT=1e3: {"send":true,"limit":1}
"off" in a file: {"send":true,"limit":100}
EXPECTED
