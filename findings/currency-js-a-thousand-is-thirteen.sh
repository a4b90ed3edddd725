#!/usr/bin/env bash
# currency.js parses "1E+3" as 13, and "2.5E+2" as 2.52. This affects pages that receive amounts from Java or Python, whose
# BigDecimal and Decimal format 1000 that way after stripTrailingZeros and normalize; 1000.50 is unaffected. The parser first
# removes every character except digits, the decimal point and the minus sign.
# Do: write currency(Number(text)) for amounts from a server.
# Seen with currency.js 2.0.4 on Node.js 20.
# Needs node and npm; exits with 1 if the behavior has changed.
set -euo pipefail
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --no-audit --no-fund currency.js@2.0.4
cat >amounts.mjs <<'PROGRAM'
import currency from 'currency.js';

for (const text of ['1000.50', '1,000.50', '$1000', '1E+3', '2.5E+2']) {
  console.log(`${text}: ${currency(text)}, with Number ${currency(Number(text))}`);
}
PROGRAM
node amounts.mjs | tee seen
diff seen - <<'EXPECTED' || { echo "changed"; exit 1; }
1000.50: 1000.50, with Number 1000.50
1,000.50: 1000.50, with Number NaN
$1000: 1000.00, with Number NaN
1E+3: 13.00, with Number 1000.00
2.5E+2: 2.52, with Number 250.00
EXPECTED
