#!/usr/bin/env bash
# With useNativeBigInt, json-bigint fails on long fractions, including Python timestamps such as 1766372400.123456: "Cannot
# convert 0.30000000000000004 to a BigInt". This affects JSON with both long ids and fractions. Any number longer than 15
# characters is treated as a big integer. Without the option, such a fraction becomes a BigNumber object, and adding 1 to it
# yields a string.
# Do: send long fractions as strings.
# Seen with json-bigint 1.0.0 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund json-bigint@1.0.0
cat >read.cjs <<'PROGRAM'
const jsonBigint = require('json-bigint');

const readers = { 'useNativeBigInt': jsonBigint({ useNativeBigInt: true }), 'no options': jsonBigint() };
for (const [name, reader] of Object.entries(readers)) {
  for (const value of [0.1 + 0.1, 0.1 + 0.2, 1766372400.123456]) {
    let read;
    try {
      const number = reader.parse(JSON.stringify(value));
      read = `${typeof number}, with 1 added ${JSON.stringify(number + 1)}`;
    } catch (error) {
      read = error.message;
    }
    console.log(`${name}, ${value}: ${read}`);
  }
}
console.log(`useNativeBigInt, 12345678901234567890: ${typeof readers.useNativeBigInt.parse('12345678901234567890')}`);
PROGRAM
node read.cjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
useNativeBigInt, 0.2: number, with 1 added 1.2
useNativeBigInt, 0.30000000000000004: Cannot convert 0.30000000000000004 to a BigInt
useNativeBigInt, 1766372400.123456: Cannot convert 1766372400.123456 to a BigInt
no options, 0.2: number, with 1 added 1.2
no options, 0.30000000000000004: object, with 1 added "0.300000000000000041"
no options, 1766372400.123456: object, with 1 added "1766372400.1234561"
useNativeBigInt, 12345678901234567890: bigint
EXPECTED
