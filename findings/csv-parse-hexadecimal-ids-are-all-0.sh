#!/usr/bin/env bash
# With cast: true, csv-parse for Node.js converts the ids 0x1f3a and 0x9c07 to 0, even if they are quoted, so all rows get the
# same id. Hashes and addresses that start with 0x are affected too. JavaScript considers these strings numeric, but parseFloat,
# which converts them, stops at the x.
# Do: pass a cast function that checks the column and leaves ids unchanged.
# Seen with csv-parse 7.0.3 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund csv-parse@7.0.3
cat >ids.mjs <<'PROGRAM'
import { parse } from 'csv-parse/sync';

const ids = ['1f3a', '-0x1f3a', '0x1f3a', '0x9c07', '"0x9c07"', '0x1f3a9c0722be41d6a05f1f3a9c0722be41d6a05f', '0b101'];
for (const id of ids) {
  const [record] = parse(`id,amount\n${id},20\n`, { columns: true, cast: true });
  console.log(`${id}: ${JSON.stringify(record)}`);
}
PROGRAM
node ids.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
1f3a: {"id":"1f3a","amount":20}
-0x1f3a: {"id":"-0x1f3a","amount":20}
0x1f3a: {"id":0,"amount":20}
0x9c07: {"id":0,"amount":20}
"0x9c07": {"id":0,"amount":20}
0x1f3a9c0722be41d6a05f1f3a9c0722be41d6a05f: {"id":0,"amount":20}
0b101: {"id":0,"amount":20}
EXPECTED
